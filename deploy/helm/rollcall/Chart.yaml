apiVersion: v2
name: rollcall
description: Service discovery for Kubernetes and the machines around it
type: application
version: 0.8.0
appVersion: 0.8.0
kubeVersion: ">=1.30.0-0"
