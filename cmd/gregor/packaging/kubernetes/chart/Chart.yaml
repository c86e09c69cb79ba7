apiVersion: v2
name: gregor
description: A Kafka broker in one binary, as one node or as a cluster on its built-in quorum
type: application
version: 0.9.0
appVersion: 0.9.0-dev
kubeVersion: ">=1.25.0-0"
