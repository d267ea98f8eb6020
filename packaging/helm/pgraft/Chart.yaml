apiVersion: v2
name: pgraft
description: PostgreSQL that fails over by itself, without an operator
type: application
# "make release" writes the version of pgraft here.
version: 0.0.0
# The poolers use the action "sleep" of this version.
kubeVersion: ">=1.30.0-0"
