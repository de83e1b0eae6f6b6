package agent

import (
	"context"
	"os"
	"slices"
	"strings"
)

// EnvironmentFileVariable holds the path of a copy of the container's original environment (/proc/PID/environ), if a shell started the agent. The
// copy is needed because a shell adds variables, and drops those with names that it cannot use, such as names that start with a digit.
const EnvironmentFileVariable = "CONFORMANCE_AGENT_ENVIRONMENT"

// containerEnvironment returns the variables that the container was started with.
func containerEnvironment() ([]string, error) {
	file := os.Getenv(EnvironmentFileVariable)
	if file == "" {
		return sortedEnvWithoutAgentConfig(os.Environ()), nil
	}
	data, err := os.ReadFile(file)
	return sortedEnvWithoutAgentConfig(strings.FieldsFunc(string(data), func(r rune) bool { return r == 0 })), err
}

// sortedEnvWithoutAgentConfig returns the variables sorted, without ConfigVariable, which has nothing to do with Services.
func sortedEnvWithoutAgentConfig(variables []string) []string {
	sorted := slices.DeleteFunc(slices.Clone(variables), func(v string) bool { return strings.HasPrefix(v, ConfigVariable+"=") })
	slices.Sort(sorted)
	return sorted
}

// Environment returns the sorted "NAME=value" variables that the pod's container started with, except ConfigVariable.
func (c *Client) Environment(ctx context.Context) (variables []string, err error) {
	err = c.sendCommand(ctx, PathEnviron, nil, nil, &variables)
	return variables, err
}
