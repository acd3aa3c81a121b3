apiVersion: v2
name: raft
description: A replicated key-value store
version: 0.3.0
kubeVersion: ">=1.28.0-0"
