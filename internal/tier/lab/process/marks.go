package process

// LabVariable is set to the lab's directory in the environment of lab shells and custom commands, so that the lab can
// find and kill their processes when it stops.
const LabVariable = "CONFORMANCE_LAB"
