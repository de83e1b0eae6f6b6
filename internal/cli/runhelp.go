package cli

import (
	"fmt"
	"slices"

	"github.com/spf13/cobra"
)

// These are the topics of `--help TOPIC`. Each value of --tier is also a topic.
const (
	topicSelection = "selection"
	topicClaim     = "claim"
	topicExecution = "execution"
	topicReports   = "reports"
	topicAll       = "all"
)

type helpTopic struct{ name, description string }

var helpTopics = []helpTopic{
	{topicSelection, "which checks run"},
	{topicClaim, "what the implementation supports, and its known deviations"},
	{topicExecution, "waits, workers, the seed and the configuration file"},
	{topicReports, "output and the exit code"},
	{tierKind, "new kind clusters"},
	{tierCluster, "an existing cluster, or those that your command creates"},
	{tierLab, "a service proxy or an API server in network namespaces"},
	{tierReference, "the built-in implementation and its faults"},
}

// printHelp prints the help of a command that takes the flags of run: the short help, or the topics named after --help.
func (f *runFlags) printHelp(cmd *cobra.Command, _ []string) {
	out, asked := cmd.OutOrStdout(), f.flagSet.Args()
	all := slices.Contains(asked, topicAll)
	var pages, index string
	for _, topic := range helpTopics {
		flags := f.optionTable.Usage(f.flagSet, topic.name)
		if flags == "" { // the command has no flags in this topic
			continue
		}
		index += fmt.Sprintf("  %-10s  %s\n", topic.name, topic.description)
		if all || slices.Contains(asked, topic.name) {
			pages += fmt.Sprintf("\nFlags for %s:\n%s", topic.description, flags)
		}
	}
	if pages != "" && !all {
		fmt.Fprint(out, pages[1:])
		return
	}
	fmt.Fprintf(out, "%s\n\nExamples:\n%s\n\nCommon flags:\n%s", cmd.Long, cmd.Example, f.optionTable.Usage(f.flagSet, ""))
	if !all {
		pages = fmt.Sprintf("\nUse \"%s --help TOPIC\" for the other flags, or \"--help all\":\n%s", cmd.CommandPath(), index)
	}
	fmt.Fprint(out, pages)
}
