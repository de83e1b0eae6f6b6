package agent

import (
	"context"
	"os"
	"slices"
	"strings"
)

// EnvironmentFileVariable names a copy of /proc/PID/environ of the container's first process, if a shell started the
// agent. A shell adds variables, and drops those whose names it cannot use, such as names that start with a digit.
const EnvironmentFileVariable = "CONFORMANCE_AGENT_ENVIRONMENT"

// containerEnvironment returns the variables that the container was started with.
func containerEnvironment() ([]string, error) {
	file := os.Getenv(EnvironmentFileVariable)
	if file == "" {
		return environment(os.Environ()), nil
	}
	data, err := os.ReadFile(file)
	return environment(strings.FieldsFunc(string(data), func(r rune) bool { return r == 0 })), err
}

// environment returns the variables sorted, without ConfigVariable, which has nothing to do with Services.
func environment(variables []string) []string {
	sorted := slices.DeleteFunc(slices.Clone(variables), func(v string) bool { return strings.HasPrefix(v, ConfigVariable+"=") })
	slices.Sort(sorted)
	return sorted
}

// Environment returns the sorted "NAME=value" variables that the pod's container started with, except ConfigVariable.
func (c *Client) Environment(ctx context.Context) (variables []string, err error) {
	err = c.command(ctx, PathEnviron, nil, nil, &variables)
	return variables, err
}
