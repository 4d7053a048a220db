package core

import (
	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/flow"
)

// This file delays the result of a batch task until other nodes have its output, so that a client which sees the result can also read it.

// copyBefore returns the action that copies a task's output and then makes the report. It returns false if the report need not wait.
func (t *Tasks) copyBefore(report action.Report) (action.CopyOutput, bool) {
	isResult := report.State == api.Complete || report.State == api.Failed
	if !t.cfg.CopiesOutput || !isResult || report.Container == nil || !t.index.Job(report.Key.Job).CopiesOutput() {
		return action.CopyOutput{}, false
	}

	container, found := t.machine.slotContainer(report.Key, report.Container.ID)
	return action.CopyOutput{Container: container, Report: report}, found
}

// copyOutputFlow returns the flow that executes the action. The reconciler leaves the slot alone meanwhile.
func (t *Tasks) copyOutputFlow(a action.CopyOutput) *flow.Flow {
	t.ledger.beginWork(a.Report.Key)
	return t.flows.add(func(f *flow.Flow) {
		_ = f.Do(effect.CopyOutput{Container: a.Container}) // missing copies are made later
		t.report(a.Report, f.Now)
		t.ledger.endWork(a.Report.Key)
	})
}
