package redact

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/pflag"
)

var unpublishedPattern = regexp.MustCompile(`⟦[^⟧]*⟧?`) // a message may be cut short

// Unpublished puts a user's command, or its output, in brackets for an error message. The terminal shows it, and Report leaves it out.
func Unpublished(text string) string { return "⟦" + strings.ReplaceAll(text, "⟧", "]") + "⟧" }

// Report returns a copy of a report, or of a part of one, without credentials and without what is Unpublished.
func Report[T any](record T) T {
	return Record(record, func(text string) string {
		if strings.Contains(text, "⟦") {
			text = unpublishedPattern.ReplaceAllString(text, "(omitted from reports)")
		}
		return withoutGiven(text)
	})
}

// PlaceholderFor returns what stands for the value of a flag, such as PROXY_COMMAND for proxy-command.
func PlaceholderFor(flag string) string { return strings.ToUpper(strings.ReplaceAll(flag, "-", "_")) }

// Flags returns a copy of a command line with replace applied to each value of a flag, unless it is empty.
func Flags(flags *pflag.FlagSet, arguments []string, replace func(flag *pflag.Flag, value string) string) []string {
	arguments = slices.Clone(arguments)
	for i := 0; i < len(arguments); i++ {
		word, value, joined := strings.Cut(arguments[i], "=")
		name, dashes := strings.CutPrefix(word, "--")
		switch flag := flags.Lookup(name); {
		case !dashes || flag == nil:
		case value != "":
			arguments[i] = word + "=" + replace(flag, value)
		case !joined && flag.NoOptDefVal == "" && i+1 < len(arguments):
			if i++; arguments[i] != "" {
				arguments[i] = replace(flag, arguments[i])
			}
		}
	}
	return arguments
}

// Value returns what stands for a user's value. A switch stays, because it reveals nothing and a reviewer needs it.
func Value(value string) string {
	if _, err := strconv.ParseBool(value); err == nil || value == "" {
		return value
	}
	return Placeholder
}

// publicServerFlags change how kube-apiserver treats Services, and take only names and numbers that Kubernetes defines.
var publicServerFlags = []string{
	"--feature-gates", "--runtime-config", "--enable-admission-plugins", "--disable-admission-plugins", "--emulated-version",
	"--min-compatibility-version", "--storage-media-type", "--service-node-port-range", "--service-cluster-ip-range",
}

// ServerFlag returns a flag of kube-apiserver as reports record it.
func ServerFlag(argument string) string {
	i := strings.IndexAny(argument, "= ")
	if i < 0 || slices.Contains(publicServerFlags, argument[:i]) {
		return argument
	}
	return argument[:i+1] + Value(argument[i+1:])
}
