package cli

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"
)

// newGroup returns a command that only holds subcommands.
func newGroup(name, short string, commands ...*cobra.Command) *cobra.Command {
	cmd := &cobra.Command{Use: name, Short: short, Args: rejectArguments, RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() }}
	cmd.AddCommand(commands...)
	return cmd
}

// requireArguments returns a check of the positional arguments that fails with the given advice.
func requireArguments(valid cobra.PositionalArgs, advice string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if valid(cmd, args) != nil {
			return usage("%s", advice)
		}
		return nil
	}
}

// rejectArguments rejects positional arguments. If the command has subcommands, it suggests or lists them.
func rejectArguments(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	if !cmd.HasSubCommands() {
		return fmt.Errorf("%s takes flags only, but got the argument %q; see %s --help", cmd.CommandPath(), args[0], cmd.CommandPath())
	}
	if near := cmd.SuggestionsFor(args[0]); len(near) > 0 {
		return fmt.Errorf("%s has no command %q (did you mean %s?)", cmd.CommandPath(), args[0], strings.Join(near, " or "))
	}
	var names []string
	for _, c := range cmd.Commands() {
		if c.IsAvailableCommand() {
			names = append(names, c.Name())
		}
	}
	return fmt.Errorf("%s has no command %q; available commands: %s", cmd.CommandPath(), args[0], strings.Join(names, ", "))
}
