// Package engine runs the traffic checks that are defined as data: Row values, and the scenarios of generated checks. A Stage takes
// batches of scenarios through their states, and compares the result of each probe with the oracle's. The Stage then shrinks
// and reports the failures. Start at Declare for rows, and at Stage.RunScenarios for scenarios. See
// docs/contributing/generated-checks.md.
package engine
