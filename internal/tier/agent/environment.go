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

// environment sorts the variables of a process. ConfigVariable is not among them: no Service has a part in it.
func environment(variables []string) []string {
	told := slices.DeleteFunc(slices.Clone(variables), func(v string) bool { return strings.HasPrefix(v, ConfigVariable+"=") })
	slices.Sort(told)
	return told
}

// Environment returns the environment that the container of the pod was started with, "NAME=value" and sorted, but for ConfigVariable.
func (c *Client) Environment(ctx context.Context) (variables []string, err error) {
	err = c.command(ctx, PathEnviron, nil, nil, &variables)
	return variables, err
}
