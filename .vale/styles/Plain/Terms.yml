# The terms of the Kubernetes documentation.
extends: substitution
message: "Write '%s' for '%s'."
level: error
ignorecase: true
swap:
  'Service ranges?': Service CIDR
  'judge[sd]?': test
  'hand(?:s|ed)? out': allocate
  'turns? red': fail
  'processor time': CPU time
  'time to consistency': network programming latency
  'folders?': directory
