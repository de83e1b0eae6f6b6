package cli

import (
	"errors"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// trimListFlags removes the spaces around the items of each comma-separated flag of cmd.
func trimListFlags(cmd *cobra.Command, _ []string) (err error) {
	cmd.Flags().Visit(func(f *pflag.Flag) {
		if f.Value.Type() != "stringSlice" && f.Name != "service-cidr" {
			return
		}
		list, ok := f.Value.(pflag.SliceValue)
		if !ok {
			err = errors.Join(err, f.Value.Set(trimItems(f.Value.String())))
			return
		}
		items := list.GetSlice()
		for i := range items {
			items[i] = trimItems(items[i])
		}
		err = errors.Join(err, list.Replace(items))
	})
	return err
}

func trimItems(list string) string {
	items := strings.Split(list, ",")
	for i := range items {
		items[i] = strings.TrimSpace(items[i])
	}
	return strings.Join(items, ",")
}
