package cli

import (
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// addFormatFlag adds --format, under every spelling that users know from other commands: also --output and -o, as in kubectl.
func addFormatFlag(cmd *cobra.Command, format *string, help string) {
	cmd.Flags().VarP(formatValue{format}, "format", "o", help)
	acceptOutputForFormat(cmd)
}

func acceptOutputForFormat(cmd *cobra.Command) {
	cmd.Flags().SetNormalizeFunc(func(_ *pflag.FlagSet, name string) pflag.NormalizedName {
		if name == "output" {
			name = "format"
		}
		return pflag.NormalizedName(name)
	})
}

// formatValue stores the name of a format in its usual spelling.
type formatValue struct{ name *string }

func (v formatValue) String() string { return *v.name }
func (formatValue) Type() string     { return "string" }

func (v formatValue) Set(name string) error {
	*v.name = formatName(name)
	return nil
}

func formatName(spelling string) string {
	switch spelling {
	case "markdown":
		return "md"
	case "table":
		return "text"
	}
	return spelling
}
