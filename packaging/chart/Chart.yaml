apiVersion: v2
name: chronik
description: A Kafka-compatible message broker
type: application
home: https://github.com/chronik/chronik
kubeVersion: ">=1.25.0-0"
# make release sets both.
version: 0.0.0
appVersion: 0.0.0
