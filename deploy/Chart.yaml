apiVersion: v2
name: raft
description: A replicated key-value store
version: 0.1.5
kubeVersion: ">=1.28.0-0"
