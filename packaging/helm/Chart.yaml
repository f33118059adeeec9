apiVersion: v2
name: perilune
description: A database server with DynamoDB's data model, scripted in Lua
version: 0.8.0
appVersion: 0.8.0
kubeVersion: ">=1.30.0-0" # for the sleep in preStop
