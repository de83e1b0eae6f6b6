package cli

import (
	"encoding/json"
	"fmt"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
)

func newList() *cobra.Command {
	format := "table"
	cmd := &cobra.Command{
		Use:   "list",
		Short: "list the requirements and count their checks; the formats json and markdown name them",
		Args:  noArguments,
		RunE: func(cmd *cobra.Command, _ []string) error {
			out, catalogue, checks := cmd.OutOrStdout(), spec.Default(), checksByRequirement()
			switch format {
			case "table":
				w := tabwriter.NewWriter(out, 0, 4, 2, ' ', 0)
				fmt.Fprintln(w, "REQUIREMENT\tLEVEL\tBASIS\tPROFILE\tFEATURE\tCHECKS")
				decided := 0
				for _, r := range catalogue.Requirements {
					n := "none: " + r.Unchecked
					if r.Unchecked == "" {
						n = fmt.Sprint(len(checks[r.ID]))
						decided++
					}
					fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%s\n", r.ID, r.Level, r.Basis, r.Profile, r.Feature, n)
				}
				if err := w.Flush(); err != nil {
					return err
				}
				fmt.Fprintf(out, "%d requirements, %d of them tested by %d checks\n", len(catalogue.Requirements), decided, len(check.All()))
			case "json":
				type row struct {
					spec.Requirement
					Checks []check.Declaration `json:"checks"`
				}
				rows := []row{}
				for _, r := range catalogue.Requirements {
					rows = append(rows, row{r, checks[r.ID]})
				}
				encoder := json.NewEncoder(out)
				encoder.SetIndent("", "  ")
				return encoder.Encode(rows)
			case "markdown":
				fmt.Fprint(out, specification())
			default:
				return usage("unknown format %q; use table, json or markdown", format)
			}
			return nil
		},
	}
	cmd.Flags().StringVarP(&format, "output", "o", format, "table, json or markdown")
	return cmd
}

// checksByRequirement groups all checks by the requirements that they test.
func checksByRequirement() map[spec.ID][]check.Declaration {
	byID := map[spec.ID][]check.Declaration{}
	for _, d := range check.All() {
		for _, id := range d.Requirements {
			byID[id] = append(byID[id], d)
		}
	}
	return byID
}

// specification renders docs/specification.md.
func specification() string {
	checks := checksByRequirement()
	return spec.Default().Markdown(func(id spec.ID) []string {
		var names []string
		for _, d := range checks[id] {
			names = append(names, spec.TitledCheck(d.Name))
		}
		return names
	})
}
