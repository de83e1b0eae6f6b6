package cli

import (
	"fmt"
	"slices"

	"github.com/spf13/cobra"
)

// Topics of the help. Each tier is also a topic.
const (
	aboutSelection = "selection"
	aboutClaim     = "claim"
	aboutExecution = "execution"
	aboutReports   = "reports"
	aboutAll       = "all"
)

type helpTopic struct{ name, covers string }

var helpTopics = []helpTopic{
	{aboutSelection, "which checks run"},
	{aboutClaim, "what the implementation supports, and its known deviations"},
	{aboutExecution, "waits, workers, the seed and the configuration file"},
	{aboutReports, "output and the exit code"},
	{onKind, "new kind clusters"},
	{onCluster, "an existing cluster, or those that your command creates"},
	{onLab, "a service proxy or an API server in network namespaces"},
	{onReference, "the built-in implementation and its faults"},
}

// help prints the short help of a command with the flags of run, or the topics that follow --help.
func (f *runFlags) help(cmd *cobra.Command, _ []string) {
	out, asked := cmd.OutOrStdout(), f.given.Args()
	all := slices.Contains(asked, aboutAll)
	var pages, index string
	for _, topic := range helpTopics {
		flags := f.table.Usage(f.given, topic.name)
		if flags == "" { // the command takes none of them
			continue
		}
		index += fmt.Sprintf("  %-10s  %s\n", topic.name, topic.covers)
		if all || slices.Contains(asked, topic.name) {
			pages += fmt.Sprintf("\nFlags for %s:\n%s", topic.covers, flags)
		}
	}
	if pages != "" && !all {
		fmt.Fprint(out, pages[1:])
		return
	}
	fmt.Fprintf(out, "%s\n\nExamples:\n%s\n\nCommon flags:\n%s", cmd.Long, cmd.Example, f.table.Usage(f.given, ""))
	if !all {
		pages = fmt.Sprintf("\nUse \"%s --help TOPIC\" for the other flags, or \"--help all\":\n%s", cmd.CommandPath(), index)
	}
	fmt.Fprint(out, pages)
}
