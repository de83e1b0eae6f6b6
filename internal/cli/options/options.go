// Package options derives everything about a command's flags from one table: registration, help, the tiers that accept
// each flag, the arguments of child processes, and the configuration file.
package options

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"
)

// Trait is a set of properties of an option. An option without traits is passed to child processes, repeated in the
// rerun command, and allowed in certify.
type Trait uint

const (
	// NoForward options are handled by the parent process, which creates the clusters, and are not passed to the children that test them.
	NoForward Trait = 1 << iota
	// NoRerun options are left out of the rerun command.
	NoRerun
	// NoCertify options are rejected by certify, because they narrow a run, tolerate failures or change what is tested.
	NoCertify
	// Internal options are for child processes and are hidden.
	Internal
	// Repeated options are lists that take one value per use of the flag, so that a value may contain commas.
	Repeated
	// Common options are in the short help.
	Common
	// Shell options are commands or arguments for other programs, which may contain secrets. Reports have placeholders for them.
	Shell
	// Single options keep only their last value, although a user may expect repeated flags to accumulate. Repeating the flag prints a warning.
	Single
)

// Option is one flag.
type Option struct {
	Name string
	// Value points to a string, bool, int, int64, time.Duration or []string that holds the default.
	Value any
	Help  string
	// Bare is the value that the flag takes when it is given without a value (pflag's NoOptDefVal).
	Bare   string
	Traits Trait
	// Topic is the help page that lists the option. An option with Tiers is on the page of each of those tiers.
	Topic string
	// Tiers lists the values of --tier for which the option has an effect. Empty means all.
	Tiers []string
	// Excludes lists the options that cannot be combined with this one. A command-line flag overrides a conflicting option in a file.
	Excludes []string
	// Hint is appended to the message for using the option on the wrong tier. It says what to use instead.
	Hint string
}

// Table lists options in the order of the help.
type Table []Option

// For restricts every option in t to the given tiers, and adds the given traits to each option.
func (t Table) For(traits Trait, tiers ...string) Table {
	for i := range t {
		t[i].Tiers, t[i].Traits = tiers, t[i].Traits|traits
	}
	return t
}

// About sets the help topic of every option in t.
func (t Table) About(topic string) Table {
	for i := range t {
		t[i].Topic = topic
	}
	return t
}

// Excluding appends excludes[o.Name] to o.Excludes for every option o in t.
func (t Table) Excluding(excludes map[string][]string) Table {
	for i := range t {
		t[i].Excludes = append(t[i].Excludes, excludes[t[i].Name]...)
	}
	return t
}

// Register adds the options to a flag set.
func (t Table) Register(flags *pflag.FlagSet) {
	for _, o := range t {
		switch v := o.Value.(type) {
		case *string:
			flags.StringVar(v, o.Name, *v, o.Help)
		case *bool:
			flags.BoolVar(v, o.Name, *v, o.Help)
		case *int:
			flags.IntVar(v, o.Name, *v, o.Help)
		case *int64:
			flags.Int64Var(v, o.Name, *v, o.Help)
		case *time.Duration:
			flags.DurationVar(v, o.Name, *v, o.Help)
		case *[]string:
			if o.Traits&Repeated != 0 {
				flags.StringArrayVar(v, o.Name, *v, o.Help)
			} else {
				flags.StringSliceVar(v, o.Name, *v, o.Help)
			}
		default:
			panic(fmt.Sprintf("option %s has the unsupported type %T", o.Name, v))
		}
		flag := flags.Lookup(o.Name)
		flag.Hidden, flag.NoOptDefVal = o.Traits&Internal != 0, cmp.Or(o.Bare, flag.NoOptDefVal)
		if o.Traits&Single != 0 {
			flag.Value = &singleValue{Value: flag.Value}
		}
	}
}

// singleValue wraps the value of a flag. If the flag is given more than once, singleValue remembers the values that were overwritten.
type singleValue struct {
	pflag.Value
	replacedValues []string
}

func (s *singleValue) Set(value string) error {
	if old := s.String(); old != "" && old != value {
		s.replacedValues = append(s.replacedValues, old)
	}
	return s.Value.Set(value)
}

// RepeatWarnings returns a warning for each value that was ignored because a Single option was repeated.
func RepeatWarnings(flags *pflag.FlagSet) (warnings []string) {
	flags.Visit(func(flag *pflag.Flag) {
		if s, ok := flag.Value.(*singleValue); ok {
			for _, value := range s.replacedValues {
				warnings = append(warnings, fmt.Sprintf("--%s %q is ignored, because only the last one counts; merge them", flag.Name, value))
			}
		}
	})
	return warnings
}

// TrimLists removes the spaces around the values of list options, except those of Repeated options.
func (t Table) TrimLists() {
	for _, o := range t {
		if list, ok := o.Value.(*[]string); ok && o.Traits&Repeated == 0 {
			for i, value := range *list {
				(*list)[i] = strings.TrimSpace(value)
			}
		}
	}
}

// CheckTier returns an error if the user set an option that does not apply to tier. A default value or an Internal option gives only a warning.
func (t Table) CheckTier(flags *pflag.FlagSet, tier string) (warnings []string, err error) {
	for _, o := range t {
		if !flags.Changed(o.Name) || len(o.Tiers) == 0 || slices.Contains(o.Tiers, tier) {
			continue
		}
		message := strings.TrimSuffix(fmt.Sprintf("--%s is for --tier %s; %s", o.Name, strings.Join(o.Tiers, " or "), o.Hint), "; ")
		if flag := flags.Lookup(o.Name); flag.Value.String() != flag.DefValue && o.Traits&Internal == 0 {
			return nil, errors.New(message)
		}
		warnings = append(warnings, message+" (ignored)")
	}
	return warnings, nil
}

// Arguments returns the options that are set in flags as command-line arguments. It skips options that have any of skippedTraits.
func (t Table) Arguments(flags *pflag.FlagSet, skippedTraits Trait) (words []string) {
	for _, o := range t {
		if o.Traits&skippedTraits == 0 && flags.Changed(o.Name) {
			words = append(words, flagArguments(flags.Lookup(o.Name))...)
		}
	}
	return words
}

func flagArguments(flag *pflag.Flag) (words []string) {
	values := []string{flag.Value.String()}
	if list, ok := flag.Value.(pflag.SliceValue); ok {
		values = list.GetSlice()
	}
	for _, v := range values {
		switch flag.NoOptDefVal {
		case "":
			words = append(words, "--"+flag.Name, v)
		case v:
			words = append(words, "--"+flag.Name)
		default:
			words = append(words, "--"+flag.Name+"="+v)
		}
	}
	return words
}

// Usage returns the help for the flags of topic. If topic is empty, it covers the Common options and the flags that are not in t.
func (t Table) Usage(flags *pflag.FlagSet, topic string) string {
	var shown pflag.FlagSet
	flags.SortFlags = false
	flags.VisitAll(func(flag *pflag.Flag) {
		o := Option{Traits: Common}
		if i := slices.IndexFunc(t, func(o Option) bool { return o.Name == flag.Name }); i >= 0 {
			o = t[i]
		}
		if topic == "" && o.Traits&Common != 0 && flag.Name != "help" || topic != "" && (o.Topic == topic || slices.Contains(o.Tiers, topic)) {
			shown.AddFlag(flag)
		}
	})
	ShowBooleansPlainly(&shown)
	return shown.FlagUsagesWrapped(120)
}

// ShowBooleansPlainly keeps pflag from adding "[=true|false]" to the help of each boolean flag, by hiding the method that it looks for.
func ShowBooleansPlainly(flags *pflag.FlagSet) {
	flags.VisitAll(func(flag *pflag.Flag) {
		if flag.Value.Type() == "bool" {
			flag.Value = struct{ pflag.Value }{flag.Value}
		}
	})
}
