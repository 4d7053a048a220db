package main

import (
	"context"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// completionLimit is how long a shell waits for names from the cluster.
const completionLimit = time.Second

// What a shell can offer as an argument.
const (
	wordJob   = "job"
	wordTask  = "task"
	wordNode  = "node"
	wordVol   = "volume"
	wordServe = "service"
	wordKept  = "secret"
	wordToken = "token"
	wordScale = "job=" // a number follows
	wordAside = "aside"

	wordProject = "project"
)

// wordsFor tells from the usage line of a command what its arguments can be.
func wordsFor(use string) []string {
	if strings.Contains(use, "NAME") {
		return []string{wordJob, wordTask, wordNode}
	}
	var words []string
	for _, one := range []struct{ capitals, word string }{{"JOB=N", wordScale}, {"JOB", wordJob}, {"TASK", wordTask}, {"NODE", wordNode}, {"VOLUME", wordVol}, {"SERVICE", wordServe}, {"SECRET", wordKept}, {"TOKEN", wordToken}} {
		if strings.Contains(use, one.capitals) && !(one.word == wordJob && words != nil) {
			words = append(words, one.word)
		}
	}
	return words
}

// flagValues are the values of flags, in all commands.
var flagValues = map[string][]string{
	"color":        {"auto", "always", "never"},
	"constraint":   {"node.hostname==", "node.id==", "node.platform.os==", "node.platform.arch==", "node.labels."},
	"driver":       {"docker", "process"},
	"drivers":      {"docker", "process", "docker,process"},
	"log-format":   {"text", "json"},
	"log-level":    {"debug", "info", "warn", "error"},
	"on-partition": {"replace", "freeze"},
	"profile":      {"lan", "fast"},
	"pull":         {"missing", "always", "never"},
	"restart":      {"always", "on-failure", "no"},
	"type":         {"service", "batch"},

	"update-failure-action": {"rollback", "pause", "continue"},
	"update-order":          {"start-first", "stop-first"},
}

// registerCompletion sets what shells offer for all commands below root, unless a
// command has set it itself.
func registerCompletion(env *Env, root *cobra.Command) {
	for _, cmd := range root.Commands() {
		registerCompletion(env, cmd)
		switch words := wordsFor(cmd.Use); {
		case cmd.ValidArgsFunction != nil, cmd.Name() == "run": // its arguments may be files
		case len(words) > 0:
			cmd.ValidArgsFunction = completeNames(env, words)
		default:
			cmd.ValidArgsFunction = cobra.NoFileCompletions
		}
		cmd.Flags().VisitAll(func(f *pflag.Flag) { complete(cmd, f.Name, flagValues[f.Name]...) })
	}
	root.PersistentFlags().VisitAll(func(f *pflag.Flag) { complete(root, f.Name, flagValues[f.Name]...) })
}

// complete sets the values that a shell offers for a flag, if they are not set yet.
func complete(cmd *cobra.Command, flag string, values ...string) {
	if _, known := cmd.GetFlagCompletionFunc(flag); known || len(values) == 0 {
		return
	}
	how := cobra.ShellCompDirectiveNoFileComp
	if strings.HasSuffix(values[0], "=") {
		how |= cobra.ShellCompDirectiveNoSpace
	}
	_ = cmd.RegisterFlagCompletionFunc(flag, cobra.FixedCompletions(values, how)) // fails only if there is no such flag
}

// completeNames offers names from the cluster. If anything goes wrong, it offers none:
// a shell cannot show errors.
func completeNames(env *Env, words []string) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, typed string) ([]cobra.Completion, cobra.ShellCompDirective) {
		how := cobra.ShellCompDirectiveNoFileComp
		if slices.Contains(words, wordScale) {
			how |= cobra.ShellCompDirectiveNoSpace
		}
		c, err := dial(env, cmd)
		if err != nil {
			return nil, how
		}
		defer closeClient(c)
		ctx, cancel := context.WithTimeout(cmd.Context(), completionLimit)
		defer cancel()
		var offered []cobra.Completion
		for _, word := range words {
			for _, name := range namesOf(ctx, env, c, word) {
				if strings.HasPrefix(name, typed) && !slices.Contains(args, name) && output.Clean(name) == name {
					offered = append(offered, name)
				}
			}
		}
		return offered, how
	}
}

// namesOf lists the names of one kind.
func namesOf(ctx context.Context, env *Env, c client, word string) []string {
	var names []string
	switch word {
	case wordVol:
		volumes, _ := c.Volumes(ctx)
		names = slices.Compact(texts(volumes, func(v api.VolumeCopy) string { return v.Name }))
	case wordServe:
		services, _ := c.Services(ctx)
		names = texts(services, api.NamedService.FullName)
	case wordKept:
		secrets, _ := c.Secrets(ctx)
		names = texts(secrets, func(s api.Secret) string { return s.Name })
	case wordToken:
		tokens, _ := c.Tokens(ctx)
		names = texts(tokens, tokenName)
	case wordProject:
		jobs, _ := c.Jobs(ctx)
		names = texts(projectsOf(jobs), func(p project) string { return p.Name })
	case wordJob, wordScale:
		jobs, _ := c.Jobs(ctx)
		names = texts(jobs, func(j api.Job) string { return j.Name + strings.TrimPrefix(word, wordJob) })
	case wordTask:
		tasks, _ := c.Tasks(ctx, api.TaskFilter{})
		names = texts(tasks, func(t api.Task) string { return t.ID })
	case wordAside:
		quiet := *env
		quiet.Stderr = io.Discard
		l, _ := readAsides(ctx, &quiet, c, "")
		for _, item := range l.Items {
			if item.Value.Spec != nil {
				names = append(names, item.Value.Job, item.Value.File)
			}
		}
		slices.Sort(names)
		names = slices.Compact(names)
	case wordNode:
		nodes, _ := c.Nodes(ctx)
		for _, n := range nodes {
			names = append(names, n.Name, n.ID.Short())
		}
		names = append(names, "self")
	}
	return names
}
