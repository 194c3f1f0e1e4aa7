apiVersion: v2
name: quorumlite
description: A quorumlite cluster of plain nodes, or of a service that embeds its node
type: application
version: 0.1.0
# The preStop hook that sleeps without a shell needs Kubernetes 1.30.
kubeVersion: '>=1.30.0-0'
