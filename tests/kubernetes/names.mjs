// names.mjs URL TOKEN: takes the place of CoreDNS. Every second, it gives dnsmasq the names of the Services and their pods.
import { readFileSync, renameSync, writeFileSync } from "node:fs";
import { setTimeout } from "node:timers/promises";

const [url, token] = process.argv.slice(2);

async function items(path) {
  const response = await fetch(url + path, { headers: { Authorization: `Bearer ${token}` } });
  return (await response.json()).items;
}

async function hosts() {
  let text = "";
  for (const { spec, metadata } of await items("/api/v1/services")) {
    if (spec.clusterIP !== "None") text += `${spec.clusterIP} ${metadata.name}.${metadata.namespace}.svc.cluster.local\n`;
  }
  for (const { endpoints, metadata } of await items("/apis/discovery.k8s.io/v1/endpointslices?labelSelector=service.kubernetes.io/headless")) {
    const name = `${metadata.labels["kubernetes.io/service-name"]}.${metadata.namespace}.svc.cluster.local`;
    for (const pod of endpoints ?? []) {
      if (pod.conditions.ready) text += `${pod.addresses[0]} ${pod.hostname ?? "pod"}.${name} ${name}\n`;
    }
  }
  return text;
}

for (;;) {
  await setTimeout(1000);
  try {
    writeFileSync("/run/names/new", await hosts());
    renameSync("/run/names/new", "/run/names/hosts");
    process.kill(Number(readFileSync("/run/names/pid", "utf8")), "SIGHUP");
  } catch (error) {
    console.log(error.message);
  }
}
