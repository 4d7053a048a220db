package commands_test

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

const webFile = "name: web\nimage: app:1\n"

// An applyRig applies job files to a cluster with a registry. Tasks of the image bad crash, and the command send succeeds.
type applyRig struct {
	*operator
	registry *fake.Registry
}

func withJobFile(t *testing.T, options peertest.Options, test func(*testing.T, *applyRig)) {
	options.Driver, options.OwnOracle, options.Silent = "docker", true, true
	peertest.Test(t, options, func(t *testing.T, c *peertest.Cluster) {
		c.Play(func(s runtime.Spec) fake.Behaviour {
			if s.Image == "bad" {
				return fake.Behaviour{Ends: true, RunFor: time.Second / 2, ExitCode: 1}
			}
			return fake.Behaviour{Ends: slices.Contains(s.Command, "send"), RunFor: time.Second}
		})

		r := &applyRig{&operator{c, c.Nodes[0]}, &fake.Registry{Digests: map[string]string{"app:1": digestOf("1"), "app:2": digestOf("2")}}}
		for _, n := range c.Nodes {
			n.Engine.Registry = r.registry
		}
		test(t, r)
	})
}

func digestOf(digit string) string { return "sha256:" + strings.Repeat(digit, 64) }

func (r *applyRig) apply(file, flags string, code int, says ...string) clitest.Result {
	r.T.Helper()
	return r.orch("apply -f "+clitest.Save(r.T, file)+" "+flags, code, says...)
}

// changesNothing applies a file, and checks that the named job gets no new version.
func (r *applyRig) changesNothing(file, name string) {
	r.T.Helper()
	before := r.job(name)
	r.apply(file, "--dry-run", exit.Done, "unchanged "+name)
	r.apply(file, "", exit.Done, name+" is up to date")
	if got := r.job(name); got.ETag != before.ETag {
		r.T.Errorf("got version %s with other %q, want %s", got.ETag, got.Differs(before), before.ETag)
	}
}

func (r *applyRig) job(name string) api.Job {
	r.T.Helper()
	job, err := r.node.Agent.Job(r.T.Context(), name)
	testkit.Must(r.T, err)
	return job
}

// shows checks the output of a template for a job.
func (r *applyRig) shows(name, template, want string) {
	r.T.Helper()
	r.orch("inspect --format "+template+" "+name, exit.Done).WantOut(r.T, want+"\n")
}

func TestApplyCreatesAndUpdates(t *testing.T) {
	peertest.Short(t)
	withJobFile(t, peertest.Options{Nodes: 2}, func(t *testing.T, r *applyRig) {
		const first = webFile + "env: {PASSWORD: hunter2, OLD: x}\nuser: www\n"
		r.apply(first, "--dry-run", exit.Done, "would create web")
		r.orch("inspect web", exit.NotFound)
		r.apply(first, "", exit.Done, "Creating web").WantOut(t, "web\n")

		r.registry.Digests["app:1"] = digestOf("3")
		r.changesNothing(first, "web")

		const edited = webFile + "env: {PASSWORD: hunter3}\nreplicas: 2\n"
		path := clitest.Save(t, edited)
		r.orch("run -f "+path, exit.Refused, "to update the existing job, run: orch apply -f "+path+"\n")
		r.orch("run -e A=1 -f "+path, exit.Refused, "move the settings from the command line to the file")
		r.apply(edited, "--dry-run", exit.Done, "replicas: 1 -> 2")
		r.apply(edited, "", exit.Done,
			"Updating web:\n  env.OLD: removed\n  env.PASSWORD: changed\n  replicas: 1 -> 2\n  user: removed (www)\n")
		r.shows("web", "{{.Env}},{{.User}},{{.Status.Running}},{{.Digest}}", "map[PASSWORD:hunter3],,2,"+digestOf("1"))

		r.orch("scale web=3", exit.Done)
		r.apply(edited, "", exit.Done, "replicas: 3 -> 2")

		const stopped = "name: web\nimage: app:2\n"
		r.orch("stop web", exit.Done)
		r.changesNothing(edited, "web")
		r.apply(stopped, "", exit.Done, "image: app:1 -> app:2", "web remains stopped")
		r.shows("web", "{{.Status.State}},{{.Digest}}", "stopped,"+digestOf("2"))
	})
}

func TestApplyOfAnUnchangedFile(t *testing.T) {
	withJobFile(t, peertest.Options{Nodes: 2, Volumes: true}, func(t *testing.T, r *applyRig) {
		r.orch("secret create key "+clitest.Save(t, "one"), exit.Done)

		files := map[string]string{
			"batch":      "type: batch\ncommand: [send]\nsecrets: [{secret: key}]",
			"scheduled":  "type: batch\ncommand: [send]\nschedule: '0  3 * * *'",
			"always":     "pull: always",
			"autoscaled": "autoscale: {max: 3, cpu: 0.5}",
			"global":     "type: global",
			"canary":     "replicas: 2\nupdate: {canary: 1}",
			"data":       "volumes: [{type: volume, source: data, target: /data}]\ncopies: 1",
		}
		for name, fields := range files {
			files[name] = fmt.Sprintf("name: %s\nimage: app:1\n%s\n", name, fields)
			r.apply(files[name], "", exit.Done)
		}

		r.registry.Digests["app:1"] = digestOf("3")
		r.orch("secret set key "+clitest.Save(t, "two"), exit.Done)
		r.Pass(time.Minute)
		for name, file := range files {
			r.changesNothing(file, name)
		}

		r.apply(files["always"]+"user: www", "", exit.Done, "digest: ")
		r.shows("always", "{{.Digest}}", digestOf("3"))
		r.apply(files["batch"]+"user: www", "", exit.Done, "restarts batch job batch from the beginning")
		r.apply(files["scheduled"]+"user: www", "", exit.Done, "runs next at")

		withoutCopies := strings.Replace(files["data"], "copies: 1", "", 1)
		r.changesNothing(withoutCopies, "data")
		r.apply(withoutCopies+"copy_every: 30s", "", exit.Done, "ignoring copy_every")
		r.apply(withoutCopies+"failover_after: 5m", "", exit.Done, "failover_after: 2m0s -> 5m0s")
		r.apply(withoutCopies+"failover_after: 2m", "", exit.Done, "failover_after: 5m0s -> 2m0s")
		r.apply(withoutCopies+"copies: 0", "", exit.Done, "copies: removed (1)", "will lose 1 of its copies")
		r.apply("name: data\nimage: app:1", "", exit.Done, "warning: data.0 no longer uses volume data")
	})
}

func TestApplyOfCanariesTypesAndFailures(t *testing.T) {
	withJobFile(t, peertest.Options{Nodes: 2}, func(t *testing.T, r *applyRig) {
		const canary = "name: web\nimage: app:2\nreplicas: 2\nupdate: {canary: 1}\n"
		r.apply(webFile+"replicas: 2", "", exit.Done)
		r.apply(canary, "", exit.Done, "orch promote web")
		r.changesNothing(canary, "web")
		r.apply("name: web\nimage: app:2\nreplicas: 2", "--dry-run", exit.Done, "the file sets no update.canary")
		r.orch("promote web", exit.Done)
		r.changesNothing(canary, "web")

		r.apply("name: web\nimage: bad\nreplicas: 2", "", exit.Failed, "Rolled back")
		r.apply(webFile+"type: global", "", exit.Done, "type: service -> global")
		r.orch("stop web", exit.Done)
		r.apply(webFile+"type: batch\ncommand: [send]", "", exit.Done, "this change starts it again")
		r.shows("web", "{{.Status.State}}", "complete")
		r.apply(webFile, "", exit.Done, "type: batch -> service")
		r.shows("web", "{{.Status.State}}", "running")

		// A second try must not hide that the job does not run.
		for range 2 {
			r.apply("name: bad\nimage: bad", "", exit.Failed)
			r.apply("name: big\nimage: app:1\nresources: {cpus: 500}", "", exit.Waiting)
		}
	})
}

func TestApplyOfAFailedUpdateAgain(t *testing.T) {
	withJobFile(t, peertest.Options{Nodes: 2}, func(t *testing.T, r *applyRig) {
		const paused = "replicas: 3\nupdate: {failure_action: pause}\n"
		r.apply(webFile+paused, "", exit.Done)
		r.apply("name: web\nimage: bad\n"+paused, "", exit.Failed, "To undo: orch rollback web 1\n")
		r.apply("name: web\nimage: bad\n"+paused, "", exit.Failed, "To undo: orch rollback web 1\n")
		r.apply("name: web\nimage: bad\nuser: www\n"+paused, "", exit.Failed, "To undo: orch rollback web 1\n")
		r.orch("rollback web 1", exit.Done)
		r.shows("web", "{{.Image}}", "app:1")
	})
}

func TestApplyWarnsOfProjectsAndSecrets(t *testing.T) {
	withJobFile(t, peertest.Options{Nodes: 1}, func(t *testing.T, r *applyRig) {
		r.apply(webFile+"secrets: [{secret: key}]", "--dry-run", exit.Done, `the secret "key" does not exist`)
		r.apply(webFile+"labels: {orch.project: shop}", "", exit.Done)
		r.apply(webFile, "--dry-run", exit.Refused, "job web belongs to project shop", "orch update --project")

		r.orch("update -l orch.origin=example.com/shop web", exit.Done)
		r.orch("run -f "+clitest.Save(t, webFile), exit.Refused, "edit its Compose file")
	})
}

func TestApplyChecksAllJobsFirst(t *testing.T) {
	withJobFile(t, peertest.Options{Nodes: 1}, func(t *testing.T, r *applyRig) {
		r.orch("deploy "+clitest.Save(t, "name: shop\nservices: {db: {image: app:1}}"), exit.Done)

		const ingress = "ports: [{published: 7180, target: 80, mode: ingress}]\n"
		const first = webFile + ingress + "---\n"
		r.apply(first+"name: shop-db\nimage: app:2", "", exit.Refused, "Compose project", "No job was changed")
		r.apply(first+"name: b\nimage: app:1\n"+ingress, "", exit.Refused, "already in use by web")
		r.apply(first+"name: b\nimage: app:1\ntype: batch\nschedule: never", "", exit.Usage, "cannot apply b")
		r.orch("jobs -q", exit.Done).WantOut(t, "shop-db\n")

		cpus := r.orch("nodes --format {{.Capacity.CPUs}}", exit.Done).Out
		large := fmt.Sprintf("image: app:1\nresources:\n  cpus: %s", cpus)
		r.orch("rm -p shop", exit.Done)
		r.apply("name: a\n"+large, "--dry-run", exit.Done)
		r.apply("name: a\n"+large+"---\nname: b\n"+large, "--dry-run", exit.Waiting, "1 task could not be placed")

		more := clitest.Save(t, `[{"name": "c", "image": "app:1"}, {"name": "d", "image": "app:1"}]`)
		r.apply(webFile+"---\nname: b\nimage: app:1", "-f "+more, exit.Done).WantOut(t, "web\nb\nc\nd\n")
		r.orch("apply --format {{.Status.State}} "+more, exit.Done).WantOut(t, "running\nrunning\n")
	})
}

func TestApplyOfInspectOutput(t *testing.T) {
	withJobFile(t, peertest.Options{Nodes: 1}, func(t *testing.T, r *applyRig) {
		r.apply(webFile, "", exit.Done)
		saved := r.orch("inspect web", exit.Done).Out
		r.changesNothing(saved, "web")

		edited := strings.Replace(saved, "app:1", "app:2", 1)
		r.orch("restart web", exit.Done)
		r.apply(edited, "", exit.Done, "ignoring read-only fields: id, generation", "image: app:1 -> app:2")
		r.changesNothing(edited, "web")
		r.shows("web", "{{.Digest}}", digestOf("2"))

		r.orch("update web -e THEIRS=1", exit.Done)
		r.apply(edited, "", exit.Refused, "has changed since it was saved", "remove the field etag")
		r.shows("web", "{{.Env}}", "map[THEIRS:1]")
	})
}

func TestApplyWithAConcurrentChange(t *testing.T) {
	setup := clitest.Setup{Args: []string{"apply", "-d", "-f", "-"}, Stdin: "name: new\nimage: app:1\n---\n" + webFile}
	race := func(edit func(*api.Job)) clitest.Result {
		f := clitest.ExampleCluster()
		for i := range f.JobList {
			f.JobList[i].ETag = "4-ours"
		}
		f.BeforePut = func(job *api.Job) {
			job.ETag = "9-theirs"
			edit(job)
		}
		return clitest.Call(f, setup)
	}

	race(func(job *api.Job) { job.User = "theirs" }).
		Want(t, exit.Refused, "another client changed the job", "only some jobs were written: new. To retry web,").WantOut(t, "new\n")
	race(func(*api.Job) {}).Want(t, exit.Done).WantOut(t, "new\nweb\n")
}

func TestMistakesWithJobFiles(t *testing.T) {
	t.Chdir(t.TempDir())
	testkit.Must(t, os.Mkdir("dir", 0o700))
	for name, content := range map[string]string{
		"web.yaml":      webFile,
		"two.yaml":      "name: a\nimage: app:1\n---\n" + webFile,
		"invalid.yaml":  "name: a\nimage: app:1\n---\n" + webFile + "pull: often\n",
		"nameless.yaml": "image: app:1\n",
		"command.yaml":  "name: a\ncommand: [sleep, 1d]\n",
		"list.json":     `[{"name": "a", "image": "app:1"}, {"name": "b", "imge": "app:1"}]`,
		"empty.json":    "[]",
	} {
		testkit.Write(t, name, content)
	}

	for line, want := range map[string]string{
		"apply":                         "orch apply -f FILE",
		"apply -f dir":                  "orch apply -f dir/*.yaml",
		"apply -f -":                    "standard input: the file is empty",
		"apply -q -f web.yaml":          "omit the flag",
		"apply -f web.yaml -f two.yaml": "job web is defined twice: in web.yaml and in two.yaml, line ",
		"apply -f invalid.yaml":         "line 6 for pull",
		"apply -f nameless.yaml":        "nameless.yaml: missing name",
		"apply -f command.yaml":         "driver: process",
		"apply -f list.json":            "list.json, item 2: ",
		"apply -f empty.json":           "the list of jobs is empty",
		"run -f command.yaml":           "driver: process",
		"run -f two.yaml":               "orch apply -f two.yaml",
		"update -f web.yaml":            "orch apply -f FILE",
		"deploy -f web.yaml":            "orch apply -f FILE",
		"deploy -f two.yaml":            "orch apply -f FILE",
		"deploy -f command.yaml":        "orch apply -f FILE",
	} {
		clitest.Orch(clitest.NewCluster(nil), strings.Fields(line)...).Want(t, exit.Usage, want).WantCalls(t, "")
	}
}

func TestIgnoredInputIsReported(t *testing.T) {
	t.Chdir(t.TempDir())
	testkit.Write(t, "a.yaml", "name: a\nimage: app:1\nenv: {PW: '${PASSWORD}'}\n")
	testkit.Write(t, "b.yaml", "name: b\nimage: app:1\ngeneration: 7\n")

	for line, want := range map[string]string{
		"apply -d -f a.yaml":                           "${PASSWORD}",
		"run -d -f a.yaml":                             "${PASSWORD}",
		"run -d -f a.yaml -f b.yaml":                   "-f a.yaml: ignored",
		"run -d -f b.yaml":                             "b.yaml: ignoring read-only fields: generation",
		"run -d --like web -f a.yaml ls":               "--file is ignored with --like",
		"update -d web --pause --resume":               "--resume is ignored",
		"update -d web --entrypoint a --entrypoint-rm": "--entrypoint-rm is ignored",
	} {
		clitest.Waited(t, clitest.ExampleCluster(), line).Want(t, exit.Done, want)
	}
	clitest.Waited(t, clitest.NewCluster(nil), "run --rm -n 3 --pull often app:1").Want(t, exit.NoExec, "ignoring the number of replicas")
}
