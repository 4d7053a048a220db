package deploy

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/pflag"

	"github.com/exitae337/orchestergo/cmd/orch/compose/deploy"
)

// ComposeFlagHints maps flags of docker compose up and docker stack deploy that orch deploy lacks to a hint about what to use
// instead.
var ComposeFlagHints = map[string]string{
	"c":              "pass the file as an argument: orch deploy FILE",
	"compose-file":   "pass the file as an argument: orch deploy FILE",
	"project-name":   "to set the project name, use -p NAME",
	"remove-orphans": "to remove services that are no longer in the Compose file, use --prune",
}

func isPullPolicy(word string) bool {
	return slices.Contains([]deploy.PullPolicy{deploy.PullAlways, deploy.PullMissing, deploy.PullNever}, deploy.PullPolicy(word))
}

// A pullFlag is the value of --pull. The flag needs no value, and takes true and false too, since a service may follow it.
type pullFlag struct {
	policy deploy.PullPolicy

	flags *pflag.FlagSet
	next  int // the index of the argument that follows the flag
}

func (p *pullFlag) addTo(flags *pflag.FlagSet) {
	p.flags = flags
	flags.Var(p, "pull", "`WHEN` to pull images, overriding pull_policy: always, missing or never")
	flags.Lookup("pull").NoOptDefVal = string(deploy.PullAlways)
}

// Set takes a policy or a boolean.
func (p *pullFlag) Set(text string) error {
	p.next = p.flags.NArg()
	on, err := strconv.ParseBool(text)
	switch {
	case isPullPolicy(text):
		p.policy = deploy.PullPolicy(text)
	case err != nil:
		return errors.New("expected always, missing or never")
	case on:
		p.policy = deploy.PullAlways
	default:
		p.policy = deploy.PullAsWritten
	}
	return nil
}

func (p *pullFlag) String() string { return string(p.policy) }

// Type returns the name that the help has for the value.
func (*pullFlag) Type() string { return "WHEN" }

// detachedValue returns the policy that follows the flag as an argument, as in --pull never, or "".
func (p *pullFlag) detachedValue(args []string) string {
	if p.policy != deploy.PullAlways || p.next >= len(args) || !isPullPolicy(args[p.next]) || isFile(args[p.next]) {
		return ""
	}
	return args[p.next]
}

// A scaleFlag is the value of --scale: numbers of tasks, by service.
type scaleFlag map[string]int

// Set adds one SERVICE=N.
func (f *scaleFlag) Set(text string) error {
	name, n, err := deploy.ParseScale(text)
	if err != nil {
		return err
	}

	if *f == nil {
		*f = scaleFlag{}
	}
	(*f)[name] = n
	return nil
}

func (f *scaleFlag) String() string {
	var all []string
	for _, name := range slices.Sorted(maps.Keys(*f)) {
		all = append(all, fmt.Sprintf("%s=%d", name, (*f)[name]))
	}
	return strings.Join(all, ",")
}

// Type returns the name that the help has for the value.
func (*scaleFlag) Type() string { return "SERVICE=N" }
