// Package engine runs the traffic checks that are defined as data: Row values, and the scenarios of generated checks. A Stage (the scenario runner of one
// check) takes batches of scenarios through their states, and compares the result of each probe with the documented outcome, which package oracle computes. The
// Stage then shrinks and reports the failures. Start at Declare for rows, and at Stage.RunScenarios for scenarios. See docs/contributing/generated-checks.md.
package engine
