package preview

// This file passes the user's overrides to the node, and prints the node's warnings.

import (
	"context"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// unprinted has the warnings that would tell the user nothing new.
var unprinted = []api.WarningCode{
	// [Check] has printed these from the plan, before the write.
	api.WarnDataLeft, api.WarnOtherData, api.WarnDataBarred, api.WarnCopiesDeleted, api.WarnDataUncertain,
	// A command accepts these only if the user has asked for the change.
	api.WarnProjectChanged, api.WarnOtherOrigin,
}

// Warn prints the node's warnings about a write or its dry run. It omits those about the jobs that the command stops or removes, and about
// their domains, which only result from the order of the writes.
func Warn(report output.Reporter, all []api.Warning, ending ...api.Job) {
	var gone []string
	for _, job := range ending {
		gone = append(gone, job.Name)
		for _, domain := range job.Domains {
			gone = append(gone, domain.Name+domain.Path)
		}
	}

	for _, warning := range all {
		switch {
		case slices.Contains(unprinted, warning.Code), slices.Contains(gone, warning.Subject):
		case warning.Hint == "":
			report.Warnf("%s", warning.Detail)
		default:
			report.Warnf("%s (%s)", warning.Detail, warning.Hint)
		}
	}
}

// Accepting returns a client that accepts the risks whenever it stores a job, or asks for a dry run of that.
func Accepting(c console.Client, risks ...api.WarningCode) console.Client { return accepting{c, risks} }

type accepting struct {
	console.Client
	risks []api.WarningCode
}

func (a accepting) options(o api.WriteOptions) api.WriteOptions {
	o.Accept = o.Accept.With(a.risks...)
	return o
}

func (a accepting) Submit(ctx context.Context, job api.Job, o api.WriteOptions) (api.Written, error) {
	return a.Client.Submit(ctx, job, a.options(o))
}

func (a accepting) Put(ctx context.Context, job api.Job, o api.WriteOptions) (api.Written, error) {
	return a.Client.Put(ctx, job, a.options(o))
}

func (a accepting) Plan(ctx context.Context, job api.Job, create bool, o api.WriteOptions) (api.Job, error) {
	return a.Client.Plan(ctx, job, create, a.options(o))
}

func (a accepting) PlanAfter(ctx context.Context, job api.Job, assumed []api.AssumedTask, o api.WriteOptions) (api.Job, error) {
	return a.Client.PlanAfter(ctx, job, assumed, a.options(o))
}

// Client returns c with the override that --without-data stands for, if that flag is set.
func (f Flags) Client(c console.Client) console.Client {
	if !f.WithoutData {
		return c
	}
	return Accepting(c, api.WarnOtherData)
}

// OtherData returns the refusal to start a task on other data than the newest, for the checks that need this machine's files. The hint
// says how to keep the data.
func OtherData(detail, hint string) error {
	return api.WriteOptions{}.Refusal([]api.Warning{{Code: api.WarnOtherData, Detail: detail, Hint: hint}})
}
