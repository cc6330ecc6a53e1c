apiVersion: v2
name: coatcheck
description: A replicated, strongly consistent key-value cluster
type: application
version: 0.6.0
appVersion: 0.6.0
kubeVersion: ">=1.25.0-0"
