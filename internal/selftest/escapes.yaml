kind:
