# Plain alternatives to wordy phrases.
extends: substitution
message: "Write '%s' for '%s'."
level: error
ignorecase: true
action:
  name: replace
swap:
  '\bwhoever\b': the user, the operator, or another actor
  '\bnobody who\b': no one, or the actor
  '\bhe who\b': the actor
  '\binsisted on\b': retried
  '\binsists on\b': retries
  '\bpatience\b': timeout
  '\bpatiently\b': with a longer timeout
  '\bin order to\b': to
  '\bprior to\b': before
  '\butili[sz]es?\b': use
  '\bleverag(?:e|es|ing)\b': use
  '\bdue to the fact that\b': because
  '\bat this point in time\b': now
  '\bin the event that\b': if
  '\bwherein\b': in which
  '\bwhereupon\b': then
  '\bthereof\b': of it
  '\bthereby\b': so
  '\bhitherto\b': until now
  '\bis owed to\b': is caused by
  '\bbe laid to\b': be blamed on
  '\bsimply\b|\bjust\b(?= (?:run|use|call|set|add))': the sentence without it
  '\bobviously\b': the sentence without it
