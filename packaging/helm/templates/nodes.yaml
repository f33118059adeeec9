{{- $name := include "perilune.name" . }}
{{- $labels := include "perilune.labels" (list . "node") -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: { {{ $labels }} }
  annotations: { perilune/template: {{ include "perilune.node" . | sha256sum | quote }} }
spec:
  replicas: {{ include "perilune.nodes" . }}
  serviceName: {{ $name }}-nodes
  podManagementPolicy: Parallel # no pod is ready before it has met the others
  updateStrategy: { type: RollingUpdate, rollingUpdate: { partition: 0 } }
  persistentVolumeClaimRetentionPolicy: { whenDeleted: Retain, whenScaled: Retain }
  selector: { matchLabels: { {{ $labels }} } }
  template:
    {{- include "perilune.node" . | nindent 4 }}
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: {{ .Values.storage.size }} } }
        {{- with .Values.storage.class }}
        storageClassName: {{ quote . }}
        {{- end }}
---
apiVersion: v1
kind: Service
metadata: { name: {{ $name }}-nodes, labels: { {{ $labels }} } }
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { {{ $labels }} }
  ports: [{ name: line, port: 7890 }, { name: peer, port: 7891 }, { name: admin, port: 9890 }]
---
apiVersion: v1
kind: Service
metadata: { name: {{ $name }}, labels: { {{ $labels }} }, annotations: {{ toJson .Values.service.annotations }} }
spec:
  type: {{ .Values.service.type }}
  selector: { {{ $labels }}, perilune/serving: "true" }
  ports: [{ name: line, port: 7890 }, { name: http, port: 8000 }]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: {{ $name }}, labels: { {{ $labels }} } }
spec: { maxUnavailable: 1, selector: { matchLabels: { {{ $labels }} } } }
---
apiVersion: v1
kind: ConfigMap
metadata: { name: {{ $name }}-scripts, labels: { {{ $labels }} } }
data:
  {{- (.Files.Glob "scripts/*").AsConfig | nindent 2 }}
---
# It stays with the volumes, so that checks.yaml can compare new values with the last ones.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-modules
  labels: { {{ $labels }} }
  annotations:
    helm.sh/resource-policy: keep
    perilune/nodes: {{ include "perilune.nodes" . | quote }}
    perilune/guarded: {{ include "perilune.guarded" . | quote }}
data:
  {{- include "perilune.modules" . | nindent 2 }}
