package policy_test

import (
	"cmp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/sharing"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
)

const pgData = "/var/lib/postgresql/data"

// database returns a service of the project, which may be "", that writes to the volume pgdata.
func database(name, project string) *api.Job {
	spec := api.NewJob()
	spec.Name = name
	spec.Image = "postgres:17"
	spec.Volumes = []api.Volume{{Type: "volume", Source: "pgdata", Target: pgData}}
	if project != "" {
		spec.Labels = map[string]string{api.LabelProject: project}
	}
	return &spec
}

func asBatch(spec *api.Job) *api.Job {
	spec.Type = api.BatchJob
	return spec
}

// A contender is a job in [TestSharers], with its first task. By default it is a Postgres server of project shop, and runs on this node.
type contender struct {
	specs []func(*api.Job)
	tasks []func(*record.Assignment)
	node  string
}

func runs(specs ...func(*api.Job)) contender { return contender{specs: specs} }

func (c contender) on(node string) contender { c.node = node; return c }

func (c contender) with(change func(*record.Assignment)) contender {
	c.tasks = append(slices.Clone(c.tasks), change)
	return c
}

func (c contender) add(node *nodetest.ServiceNode, name string) *record.Job {
	job := node.AddJob(name, "", func(spec *api.Job) {
		*spec = *database(name, "shop")
		for _, change := range c.specs {
			change(spec)
		}
	})
	node.Runs(job, cmp.Or(c.node, "b"), func(task *record.Assignment) {
		for _, change := range c.tasks {
			change(task)
		}
	})
	return job
}

func describeSharers(sharers []policy.Sharer) string {
	var all []string
	for _, sharer := range sharers {
		kind := "sharer"
		switch {
		case !sharer.Serving:
			kind = "new twin"
		case sharer.IsTwin():
			kind = "twin"
		case sharer.IsRival():
			kind = "rival"
		}
		all = append(all, kind+" "+sharer.Task.String())
	}
	return strings.Join(all, ", ")
}

func TestSharers(t *testing.T) {
	command := func(words ...string) func(*api.Job) { return func(j *api.Job) { j.Command = words } }
	image := func(name string) func(*api.Job) { return func(j *api.Job) { j.Image = name } }
	label := func(key, value string) func(*api.Job) { return func(j *api.Job) { j.Labels[key] = value } }
	mount := func(change func(*api.Volume)) func(*api.Job) { return func(j *api.Job) { change(&j.Volumes[0]) } }
	state := func(s api.TaskState) func(*record.Assignment) {
		return func(task *record.Assignment) { task.State = s }
	}

	tuned, web, blog := command("postgres", "-c", "fsync=on"), image("web"), label(api.LabelProject, "blog")
	batch := func(j *api.Job) { j.Type = api.BatchJob }
	onNetwork := mount(func(v *api.Volume) { v.Data = api.DataOnNetwork })
	inDirectory := mount(func(v *api.Volume) { v.Type, v.Source = "bind", "/srv/pg" })
	noCopies := func(j *api.Job) { j.Replicas = 0 }
	isNew := func(task *record.Assignment) {
		task.State, task.StartedAt, task.Writers.ColdStart = api.Accepted, time.Time{}, true
	}

	// The job a is older than b. The columns say what the task of each finds.
	for name, tt := range map[string]struct {
		a, b       contender
		passed     string // the job whose new task has passed its check
		forA, forB string
	}{
		"same command":  {runs(), runs().with(isNew), "", "", "twin a.0"},
		"other command": {runs(), runs(tuned).with(isNew), "", "", "twin a.0"},
		"other image":   {runs(), runs(image("postgis/postgis")).with(isNew), "", "", "twin a.0"},
		"other project": {runs(), runs(tuned, blog).with(isNew), "", "", "twin a.0"},
		"both run":      {runs(), runs(tuned), "", "twin b.0", "twin a.0"},

		"two new servers":                   {runs().with(isNew), runs(tuned).with(isNew), "", "", "new twin a.0"},
		"two new servers of two projects":   {runs().with(isNew), runs(blog).with(isNew), "", "", "new twin a.0"},
		"two new servers on two nodes":      {runs(onNetwork).with(isNew).on("d"), runs(onNetwork).with(isNew), "", "", "new twin a.0"},
		"the younger one has passed":        {runs().with(isNew), runs(tuned).with(isNew), "b", "twin b.0", "new twin a.0"},
		"the older one is between attempts": {runs().with(state(api.Stopped)), runs().with(isNew), "", "", "twin a.0"},
		"the older one is complete":         {runs().with(state(api.Complete)), runs().with(isNew), "", "", ""},
		"replicas":                          {runs(func(j *api.Job) { j.Replicas = 2 }).with(isNew), runs(web).with(isNew), "", "", ""},

		"on an unreachable node":      {runs(onNetwork).on("c"), runs(onNetwork).with(isNew), "", "", "twin a.0"},
		"stopped while unreachable":   {runs(onNetwork, noCopies).on("c"), runs(onNetwork).with(isNew), "", "", "twin a.0"},
		"stopped on a former member":  {runs(onNetwork, noCopies).on("x"), runs(onNetwork).with(isNew), "", "", ""},
		"a directory of this host":    {runs(inDirectory), runs(inDirectory).with(isNew), "", "", "twin a.0"},
		"a directory of another host": {runs(inDirectory).on("d"), runs(inDirectory).with(isNew), "", "", ""},

		"a batch server":         {runs(), runs(batch).with(isNew), "", "", "twin a.0"},
		"a running batch server": {runs(batch), runs().with(isNew), "", "", "twin a.0"},
		"a failed batch server":  {runs(batch).with(state(api.Failed)), runs().with(isNew), "", "", ""},
		"a pre_start step":       {runs(), runs(batch, label(api.LabelPreStartOf, "a")), "", "", "sharer a.0"},
		"a batch client":         {runs(), runs(batch, command("pg_dump", "postgres")), "", "", "sharer a.0"},
		"a backup loop":          {runs(), runs(command("sh", "-c", "while pg_dump -h postgres; do sleep 9; done")), "", "sharer b.0", "sharer a.0"},
		"another data directory": {runs(), runs(command("-D", pgData+"/b")), "", "sharer b.0", "sharer a.0"},
		"another volume":         {runs(), runs(mount(func(v *api.Volume) { v.Source = "other" })), "", "", ""},
		"read-only":              {runs(), runs(mount(func(v *api.Volume) { v.ReadOnly = true })), "", "", ""},
		"scratch":                {runs(), runs(func(j *api.Job) { j.Scratch = []string{pgData} }), "", "", ""},

		"one program":                  {runs(web), runs(web), "", "sharer b.0", "sharer a.0"},
		"one program in two projects":  {runs(web), runs(image("web:2"), blog).with(isNew), "", "", "rival a.0"},
		"two new rivals":               {runs(web).with(isNew), runs(web, blog).with(isNew), "b", "rival b.0", ""},
		"two programs in two projects": {runs(web), runs(web, blog, command("work")).with(isNew), "", "", "sharer a.0"},
	} {
		node := nodetest.NewServiceNode(t, time.Unix(1e9, 0))
		a, b := tt.a.add(node, "a"), tt.b.add(node, "b")
		w := *node.World(node.Now)
		w.Self = "b"

		hasPassed := func(task *record.Assignment) bool { return task.Key.Job == tt.passed }
		for job, want := range map[*record.Job]string{a: tt.forA, b: tt.forB} {
			if got := describeSharers(policy.Sharers(&w, &job.Spec, job.Slot(0), hasPassed)); got != want {
				t.Errorf("%s: %s.0 finds %q, want %q", name, job.Spec.Name, got, want)
			}
		}
		if a.Spec.Replicas > 1 {
			if got, want := describeSharers(policy.Sharers(&w, &a.Spec, a.Slot(1), hasPassed)), "new twin a.0"; got != want {
				t.Errorf("%s: a.1 finds %q, want %q", name, got, want)
			}
		}
	}
}

func TestSharerVerdicts(t *testing.T) {
	service, backup := database("new", ""), asBatch(database("new", ""))
	same := sharing.Overlap{SameProgram: true}
	sameProgram, sharedData := reason.New(reason.SameProgram, "", ""), reason.New(reason.SharedData, "", "")
	for _, tt := range []struct {
		spec    *api.Job
		sharer  policy.Sharer
		rival   bool
		warning *reason.Reason
	}{
		{service, policy.Sharer{}, false, nil},
		{service, policy.Sharer{OtherProject: true}, false, sharedData},
		{service, policy.Sharer{Overlap: same}, false, sameProgram},
		{service, policy.Sharer{Overlap: same, OtherProject: true}, true, sameProgram},
		{backup, policy.Sharer{OtherProject: true}, false, nil},
		{backup, policy.Sharer{Overlap: same}, false, sameProgram},
	} {
		got := policy.WarnOfSharers(tt.spec, []policy.Sharer{tt.sharer})
		if got.String() != tt.warning.String() || tt.sharer.IsRival() != tt.rival {
			t.Errorf("%s, %+v: got %q and rival %t, want %q and %t", tt.spec.Type, tt.sharer, got, tt.sharer.IsRival(), tt.warning, tt.rival)
		}
	}
}

// Nodes have stored the pairs, so their form must not change.
func TestSharerPair(t *testing.T) {
	a, b := record.SlotKey{Job: "a"}, record.SlotKey{Job: "b", Slot: 1}
	server := sharing.Overlap{Data: "db", Database: "db", SameProgram: true}
	for _, tt := range []struct {
		sharer policy.Sharer
		want   string
	}{
		{policy.Sharer{Data: "uploads", SameProgram: true, OtherProject: true}, "a b uploads"},
		{policy.Sharer{Overlap: server, OtherProject: true}, "a b db"},
		{policy.Sharer{Overlap: server}, "a.0 b.1 db"},
	} {
		for own, other := range map[record.SlotKey]record.SlotKey{a: b, b: a} {
			tt.sharer.Task = other
			if got := tt.sharer.Pair(own); got != tt.want {
				t.Errorf("got %q for %s, want %q", got, own, tt.want)
			}
		}
	}
}
