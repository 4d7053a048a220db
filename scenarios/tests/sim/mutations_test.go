package sim_test

import (
	"encoding/json"
	"flag"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
)

var runsMutations = flag.Bool("mutations", false, "run TestMutationsAreCaught")

// A mutation breaks one safety rule by replacing text in the core.
type mutation struct {
	name      string
	file      string // relative to peer/core
	old, new  string
	script    string // one of its telling seeds must fail
	violation string // the [sim.Violation.Rule] that this run breaks
}

var mutations = []mutation{
	{
		name:      "a task writes without a lease",
		file:      "volumes/grants.go",
		old:       "MayWrite(w *world.World, key record.SlotKey, isRunning bool) bool {",
		new:       "MayWrite(w *world.World, key record.SlotKey, isRunning bool) bool { return true",
		script:    "failover",
		violation: "writers",
	},
	{
		name:      "a voter grants a lease twice",
		file:      "volumes/grants.go",
		old:       "return grant.engine != engine && now.Before(grant.until)",
		new:       "return false",
		script:    "failover-while-alive",
		violation: "writers",
	},
	{
		name:      "voters change without a joint quorum",
		file:      "volumes/quorum.go",
		old:       "Voters: voters, OldVoters: current.Voters,",
		new:       "Voters: voters,",
		script:    "failover-with-new-members",
		violation: "writers",
	},
	{
		name:      "any copy is promoted",
		file:      "volumes/failover.go",
		old:       "own := effect.CopyState{",
		new:       "return nil; own := effect.CopyState{",
		script:    "failover-to-newest-copy",
		violation: "older",
	},
	{
		name:      "volumes move while their tasks write",
		file:      "volumes/migrate_handover.go",
		old:       "stopAll(slots []record.SlotKey) error {",
		new:       "stopAll(slots []record.SlotKey) error { return nil",
		script:    "volume-move-with-faults",
		violation: "emptied",
	},
	{
		name:      "a task starts on old data",
		file:      "volumes/policy/gate.go",
		old:       "return Recovery(w).OldDataOf(job, key)",
		new:       "return nil",
		script:    "old-data-return",
		violation: "outdated",
	},
	{
		name:      "a reclaim undoes a move",
		file:      "tasks_reclaim.go",
		old:       " && w.MayReclaim(job, original)",
		new:       "",
		script:    "move-in-partition",
		violation: "displaced",
	},
	{
		name:      "a lost table is trusted",
		file:      "table.go",
		old:       "t.loss == nil && t.hasSyncedWithCluster(w)",
		new:       "t.hasSyncedWithCluster(w)",
		script:    "all-tables-lost",
		violation: "unspared",
	},
	{
		name:      "a node acts right after its boot",
		file:      "freshness.go",
		old:       "return !f.cfg.Fresh",
		new:       "return false",
		script:    "restart-while-relay-reboots",
		violation: "moved",
	},
	{
		name:      "a minority believes gossip about who lives",
		file:      "world/takeover.go",
		old:       "hasAnswered(node *Node, since time.Time) bool {",
		new:       "hasAnswered(node *Node, since time.Time) bool { return node.Alive",
		script:    "minority-cut-off",
		violation: "repeated",
	},
	{
		name:      "a node that has lost its subnet takes the others for dead",
		file:      "../../gossip/members/lookup.go",
		old:       " && (l.RouterAnswers || !l.HasDefaultRoute)",
		new:       "",
		script:    "random-takeovers",
		violation: "repeated",
	},
	{
		name:      "a minority confirms a silence",
		file:      "world/takeover.go",
		old:       "2*votes >= members",
		new:       "votes*members > 0",
		script:    "random-takeovers",
		violation: "repeated",
	},
	{
		name:      "only gossip's verdict ends a member",
		file:      "world/takeover.go",
		old:       "node.Contact.Vanished = true",
		new:       "",
		script:    "random-takeovers",
		violation: "unserved",
	},
	{
		name:      "a worker that was left running is replaced",
		file:      "world/takeover.go",
		old:       "if w.IsLeftRunning(job, task) {",
		new:       "if false {",
		script:    "stopped-agent",
		violation: "twice",
	},
	{
		name:      "a single worker overlaps its successor",
		file:      "world/worker.go",
		old:       "StopsWorkerFirst(job *record.Job, task *record.Assignment) bool {",
		new:       "StopsWorkerFirst(job *record.Job, task *record.Assignment) bool { return false",
		script:    "single-worker",
		violation: "twice",
	},
	{
		name:      "a task with data gets a spare",
		file:      "world/spare.go",
		old:       "w.mayRunTwice(version) && w.isStateless(version, key)",
		new:       "w.mayRunTwice(version)",
		script:    "short-stalls",
		violation: "spare",
	},
}

// apply returns the path of the mutation's file, and the changed source.
func (m mutation) apply(t *testing.T) (path, source string) {
	t.Helper()
	path, err := filepath.Abs(filepath.Join("../../../peer/core", m.file))
	testkit.Must(t, err)

	source = testkit.Read(t, path)
	if got := strings.Count(source, m.old); got != 1 {
		t.Fatalf("%s: got %q %d times in %s, want it once", m.name, m.old, got, m.file)
	}
	return path, strings.Replace(source, m.old, m.new, 1)
}

// A change to the core must update the mutations at once, not before the next release.
func TestMutationsApply(t *testing.T) {
	for _, m := range mutations {
		m.apply(t)
	}
}

// TestMutationsAreCaught shows that the simulator's checks are not blind. Each mutation compiles the core again.
func TestMutationsAreCaught(t *testing.T) {
	if !*runsMutations {
		t.Skip("takes long; make test-random runs it")
	}

	for _, m := range mutations {
		t.Run(m.name, func(t *testing.T) {
			path, source := m.apply(t)
			mutated := filepath.Join(t.TempDir(), "mutated.go")
			testkit.Write(t, mutated, source)

			replacements, err := json.Marshal(map[string]map[string]string{"Replace": {path: mutated}})
			testkit.Must(t, err)
			overlay := filepath.Join(t.TempDir(), "overlay.json")
			testkit.Write(t, overlay, string(replacements))

			run := exec.CommandContext(t.Context(), "go", "test", "-vet=off", "-overlay", overlay, "-run", "^TestScripts$/^"+m.script+"$", ".")
			got, _ := run.CombinedOutput() // the output tells a violation from a failed build
			if want := ": " + m.violation + ": "; !strings.Contains(string(got), want) {
				t.Errorf("got this from %s, want the violation %q:\n%s", m.script, m.violation, got)
			}
		})
	}
}
