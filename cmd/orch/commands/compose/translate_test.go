package compose_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/commands/compose"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

const shopFile = `
services:
  db:
    image: postgres
    volumes: ["data:/data", "archive:/archive", "fixed:/fixed", "/cache"]
  web:
    image: app:${TAG:-1}
    command: echo $$HOME
    volumes: ["./uploads:/uploads"]
    x-orch-copies: 1
    depends_on: {db: {condition: service_started, restart: true}}
  report: {image: app, x-orch-schedule: "0 3 * * *"}
  tools: {image: app, profiles: [tools], volumes: ["notes:/notes"]}
volumes:
  data:
  notes:
  archive: {external: true}
  fixed: {name: fixed}
`

// A cluster answers what orch compose reads. It has no methods that write.
type cluster struct {
	console.Client
	jobs    []api.Job
	tasks   []api.Task
	volumes []api.VolumeCopy
	secrets []api.Secret
	nodes   []api.Node
}

func (c *cluster) View() (api.View, bool)                                    { return api.View{}, false }
func (c *cluster) PlainWarning() string                                      { return "" }
func (c *cluster) Durability() api.Durability                                { return api.Durability{} }
func (c *cluster) ReadLocally()                                              {}
func (c *cluster) Close()                                                    {}
func (c *cluster) CompleteVolumes(context.Context) ([]api.VolumeCopy, error) { return c.volumes, nil }
func (c *cluster) DeletedVolumes(context.Context) (api.DeletedVolumes, error) {
	return api.DeletedVolumes{}, nil
}
func (c *cluster) PlanVolumeDeletion(context.Context, string) ([]api.VolumeDeletion, error) {
	return nil, nil
}
func (c *cluster) LockProject(context.Context, string, api.LockRequest) (api.ProjectLock, error) {
	return api.ProjectLock{}, nil
}
func (c *cluster) Node(context.Context, string) (api.Node, error) { return api.Node{Self: true}, nil }

func (c *cluster) Jobs(context.Context) ([]api.Job, error)           { return slices.Clone(c.jobs), nil }
func (c *cluster) Volumes(context.Context) ([]api.VolumeCopy, error) { return c.volumes, nil }
func (c *cluster) Nodes(context.Context) ([]api.Node, error)         { return c.nodes, nil }
func (c *cluster) Secrets(context.Context) ([]api.Secret, error)     { return c.secrets, nil }

func (c *cluster) Tasks(_ context.Context, f api.TaskFilter) ([]api.Task, error) {
	return slices.DeleteFunc(slices.Clone(c.tasks), func(t api.Task) bool { return t.Job != f.Job }), nil
}

// with adds a job of the project shop, with that many tasks.
func (c *cluster) with(service string, state api.JobState, tasks int) *api.Job {
	job := api.NewJob()
	job.Name, job.Image, job.Replicas = "shop-"+service, "app", tasks
	job.Labels = map[string]string{api.LabelProject: "shop"}
	job.Status = &api.Status{State: state, Wanted: tasks, Running: tasks}
	for i := range tasks {
		t := api.Task{ID: api.TaskID{Job: job.Name, Index: i}.String(), Job: job.Name, Index: i, State: api.Running}
		t.ContainerID = service + "-id"
		if state == api.JobStopped {
			t.State, t.ExitCode = api.Stopped, new(143)
		}
		c.tasks = append(c.tasks, t)
	}
	c.jobs = append(c.jobs, job)
	return &c.jobs[len(c.jobs)-1]
}

// removed returns the cluster after orch compose down.
func removed() *cluster {
	c := &cluster{secrets: []api.Secret{
		{Name: "shop_sent", Values: []api.DeployedValue{{Project: "shop"}}},
		{Name: "shop_changed", Values: []api.DeployedValue{{Project: "shop", Overridden: true}}},
		{Name: "shop_own"},
	}}
	for _, name := range []string{"shop_data", "shop-db_cache", "archive", "fixed", "srv_uploads", "shop_notes", "shop_eu_data"} {
		c.volumes = append(c.volumes, api.VolumeCopy{Name: name})
	}
	return c
}

// running returns the cluster after orch compose up.
func running() *cluster {
	c := removed()
	c.with("db", api.JobRunning, 1).Volumes = []api.Volume{{Type: "volume", Source: "archive", External: true}}
	web := c.with("web", api.JobRunning, 2)
	web.Volumes = []api.Volume{api.NamedVolume("srv_uploads", "/srv/uploads")}
	web.Ports = []api.Port{{Published: 8080, Target: 80, Protocol: "tcp", Mode: api.PortIngress}}
	c.with("report", api.JobScheduled, 0).Schedule = "0 3 * * *"
	for i, job := range []string{"shop-db", "shop-db", "shop-db", "shop-db", "shop-web"} {
		c.volumes[i].Jobs = []string{job}
	}
	return c
}

// untidy returns a cluster with a stopped service, one of a profile, an orphan, a one-off command and a job of no project.
func untidy() *cluster {
	c := removed()
	c.with("db", api.JobStopped, 1)
	c.with("tools", api.JobRunning, 1)
	c.with("old", api.JobRunning, 1)
	c.with("web-run-ab12", api.JobRunning, 1).Labels["orch.one-off"] = "true"
	c.with("backup", api.JobRunning, 1).Labels = nil
	c.volumes[0].Jobs = []string{"shop-db", "shop-backup"}
	return c
}

// stopped returns the cluster after orch compose stop.
func stopped() *cluster {
	c := running()
	for _, job := range c.jobs {
		job.Status.State = api.JobStopped
	}
	return c
}

// withCanary returns a cluster in which only the first task of web has the new image.
func withCanary() *cluster {
	c := running()
	c.tasks[1].Canary, c.tasks[2].Image = true, "old"
	return c
}

// troubled returns a cluster in which db fails and is tried again, and the node of its volume is away.
func troubled() *cluster {
	c := running()
	c.tasks[0].State, c.tasks[0].ExitCode = api.Failed, new(1)
	c.volumes[0].Node, c.volumes[0].NodeName = "id", "n2"
	c.nodes = []api.Node{{ID: "id", Status: api.NodeFailed}}
	return c
}

// elsewhere returns a cluster whose project shop comes from another directory.
func elsewhere() *cluster {
	c := running()
	c.jobs[0].Labels[api.LabelOrigin] = "example.com/other/shop"
	return c
}

// A call is a command line of orch compose in the directory of the project shop.
type call struct {
	cluster func() *cluster
	line    string // may begin with variables
	answer  string // what is typed on a terminal; "" is none
}

// run returns the command lines of orch that the call runs, separated by semicolons, and what it prints. Stderr has its error.
func (c call) run(t *testing.T) (lines, stdout, stderr string) {
	words := strings.Fields(c.line)
	first := slices.IndexFunc(words, func(w string) bool { return !strings.Contains(w, "=") || w[0] == '-' })
	var out, errs strings.Builder
	env := console.NewEnv(words[:first])
	env.Stdin, env.Stdout, env.Stderr = strings.NewReader(c.answer), &out, &errs
	env.IsTerminal = func(any) bool { return c.answer != "" }
	env.Connect = func([]string, string) (console.Client, error) { return c.cluster(), nil }
	env.AgentFile = filepath.Join(t.TempDir(), "none")
	var ran []string
	root := &cobra.Command{Use: "orch", SilenceErrors: true, SilenceUsage: true}
	root.PersistentFlags().String("api", "", "")
	root.PersistentFlags().String("color", "auto", "")
	root.AddCommand(compose.NewRecordingCommand(env, func(words []string) { ran = append(ran, strings.Join(words, " ")) }))
	root.SetArgs(compose.SpellOut(root, append([]string{"compose"}, words[first:]...)))
	if err := root.ExecuteContext(t.Context()); err != nil && !errors.As(err, new(exit.Status)) {
		errs.WriteString("error: " + err.Error() + "\nhint: " + exit.Hint(err))
	}
	return strings.Join(ran, "; "), out.String(), errs.String()
}

func enterShop(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "shop")
	testkit.Must(t, os.Mkdir(dir, 0o755))
	testkit.Write(t, filepath.Join(dir, "compose.yaml"), shopFile)
	testkit.Write(t, filepath.Join(dir, "ci.env"), "TAG=ci")
	t.Chdir(dir)
}

func TestTranslation(t *testing.T) {
	enterShop(t)
	const rmAll = "rm shop-web; rm shop-db shop-report"
	const deleteAll = "volume rm fixed shop-db_cache shop_data; secret rm shop_sent"
	for _, want := range []struct {
		call
		lines, says string
	}{
		{call{removed, "up -d", ""}, "deploy", ""},
		{call{removed, "-f compose.yaml -p x --profile tools --env-file ci.env up --wait --wait-timeout 30", ""},
			"deploy --file=compose.yaml --project=x --profile=tools --env-file=ci.env --wait --timeout=30s", ""},
		{call{removed, "--api n1:7070 --ansi never -fcompose.yaml up -d", ""}, "deploy --file=compose.yaml", ""},
		{call{running, "up -d --build --pull always --remove-orphans --force-recreate --no-deps --scale web=3 web", ""},
			"deploy --build --pull=always --prune --force-recreate --no-deps --scale=web=3 --service=web", ""},
		{call{running, "up -d --force-recreate --always-recreate-deps web", ""}, "deploy --force-recreate --service=web --service=db", ""},
		{call{removed, "COMPOSE_REMOVE_ORPHANS=1 COMPOSE_ENV_FILES=ci.env up -d tools", ""},
			"deploy --env-file=ci.env --prune --service=tools", ""},
		{call{running, "up -d --no-recreate --scale web=4", ""}, "scale shop-web=4", ""},
		{call{untidy, "up -d --no-recreate web", ""}, "restart --in-place shop-db; deploy --no-deps --service=web", ""},
		{call{removed, "--dry-run up", ""}, "deploy --dry-run", "dry run: orch deploy"},
		{call{removed, "up -dV", ""}, "deploy --force-recreate", ""},
		{call{removed, "up --no-start", ""}, "", "--no-start is not supported"},
		{call{removed, "up -d --exit-code-from web", ""}, "", "cannot be used with --abort-on-container-exit"},
		{call{removed, "up --exit-code-from report web", ""}, "", "report is not among the services being started: web, db"},
		{call{removed, "up -d wbe", ""}, "", "no such service: wbe\nhint: services of shop: db, report, tools, web"},

		{call{running, "down", "n"}, rmAll, ""},
		{call{running, "down -t 3 web", ""}, "stop --stop-timeout=3s shop-web; rm shop-web", ""},
		{call{running, "down --rmi all", ""}, rmAll, "--rmi is ignored"},
		{call{removed, "down", ""}, "", "Nothing to remove in project shop"},
		{call{untidy, "down", ""}, "rm shop-db", "not in the Compose file: shop-old, shop-web-run-ab12. To remove, use --remove-orphans"},
		{call{untidy, "down --remove-orphans", ""},
			"rm shop-web-run-ab12; rm shop-db shop-old", "Skipped, in another profile: shop-tools"},
		{call{untidy, "-p shop down", ""}, "rm shop-db shop-tools shop-old", ""},
		{call{running, "down -v", ""}, rmAll + "; " + deleteAll, ""},
		{call{removed, "down -v", ""}, deleteAll, "Removed volume shop_data\n"},
		{call{troubled, "down -v", ""}, rmAll + "; " + deleteAll, "Removed volume shop_data; n2 is unreachable"},
		{call{removed, "--profile tools down -v tools", ""}, "volume rm shop_notes", ""},
		{call{running, "down -v web", "n"}, "rm shop-web", ""},
		{call{removed, "-p other down -v", ""}, "", "Nothing to remove in project other"},
		{call{untidy, "down -v db", ""}, "rm shop-db; volume rm fixed shop-db_cache", "volume shop_data is kept: in use by shop-backup"},
		{call{running, "down -v", "n"}, "", "copies: fixed, shop-db_cache, shop_data? [y/N] nothing was changed"},
		{call{running, "down -v", "y"}, rmAll + "; " + deleteAll, "[y/N]"},
		{call{running, "down -vy", "n"}, rmAll + "; " + deleteAll, ""},
		{call{running, "--dry-run down -v", "n"}, "", "dry run: orch volume rm fixed"},
		{call{elsewhere, "down -v", ""}, "", "to use the existing project, repeat the command with: orch compose -p shop ..."},
		{call{elsewhere, "-p shop stop db", ""}, "stop shop-db", ""},

		{call{running, "stop -t 5", ""}, "stop --stop-timeout=5s shop-web; stop --stop-timeout=5s shop-db shop-report", ""},
		{call{untidy, "stop", ""}, "stop shop-db", ""}, // its stop may be on no disk yet
		{call{running, "kill web", ""}, "stop --stop-timeout=0s shop-web", ""},
		{call{running, "kill -s SIGHUP web", ""}, "compose kill --signal=SIGHUP web", ""},
		{call{running, "kill -s H_P web", ""}, "", "invalid --signal"},
		{call{untidy, "start", ""}, "restart --in-place shop-db", ""},
		{call{running, "start", ""}, "", ""},
		{call{stopped, "start", ""}, "restart --in-place shop-db; restart --in-place shop-web; restart --no-run shop-report", ""},
		{call{stopped, "restart", ""}, "restart --in-place shop-db; restart --in-place shop-web; restart --no-run shop-report", ""},
		{call{stopped, "start report", ""}, "restart --in-place shop-report", ""},
		{call{stopped, "up -d", ""}, "deploy", ""},
		{call{elsewhere, "up -d --take-over --without-data", ""}, "deploy --without-data --take-over", ""},
		{call{removed, "start", ""}, "", "hint: to deploy them, run: orch compose up -d"},
		{call{running, "restart", ""}, "restart --in-place shop-db; restart --in-place shop-web", ""},
		{call{running, "restart db", ""}, "restart --in-place shop-db; restart --in-place shop-web", ""},
		{call{running, "restart --no-deps -t 1 db", ""}, "restart --in-place --stop-timeout=1s shop-db", ""},
		{call{untidy, "--profile tools rm -f", ""}, "rm shop-db", ""},
		{call{running, "rm -fs web", ""}, "rm shop-web", ""},
		{call{running, "scale web=3", ""}, "scale shop-web=3", ""},

		{call{running, "logs", ""}, "logs --tail=all shop-db shop-web shop-report", ""},
		{call{running, "-p shop logs -t --tail=5 --no-log-prefix --no-color --index 2 web", ""},
			"logs --tail=5 --timestamps --no-prefix shop-web.1", ""},
		{call{removed, "logs -f web", ""}, "", ""},
		{call{running, "exec web sh -c date", "y"}, "exec --interactive --tty=true shop-web -- sh -c date", ""},
		{call{running, "exec -it db psql", ""}, "exec --interactive --tty=false shop-db -- psql", ""},
		{call{running, "exec -T --index 2 -u 7 -e A=1 -w /app web -- ls -l", "y"},
			"exec --interactive --tty=false --env=A=1 --user=7 --workdir=/app --index=2 shop-web -- ls -l", ""},
		{call{running, "exec -d web warm", "y"}, "exec --detach shop-web -- warm", ""},
		{call{removed, "exec web sh", ""}, "", "the service web is not running"},
		{call{running, "cp -L db:/dump .", ""}, "cp --follow-link -- shop-db:/dump .", ""},
		{call{running, "cp f web:/app", ""}, "cp -- f shop-web.0:/app; cp -- f shop-web.1:/app", ""},
		{call{running, "cp --index 2 - web:/app", ""}, "cp --index=2 -- - shop-web:/app", ""},
		{call{running, "cp - web:/app", ""}, "", "choose one with --index"},
		{call{running, "stats --no-stream db", ""}, "stats --no-stream shop-db", ""},
		{call{running, "create --build web", ""}, "", "orch compose create is not supported"},
	} {
		lines, _, said := want.run(t)
		failed := strings.Contains(said, "error:") && want.says == ""
		if lines != want.lines || !strings.Contains(said, want.says) || failed {
			t.Errorf("%s:\ngot  %q and %q\nwant %q and %q", want.line, lines, said, want.lines, want.says)
		}
	}
}

func TestDownKeepsTheVolumesOfOtherServices(t *testing.T) {
	const file = "services:\n  backup: {image: x, volumes: [data:/d, notes:/n], pre_start: [{command: x}]}\n%s\nvolumes: {data: , notes: }"
	enterShop(t)
	for _, other := range []string{
		"  db: {image: x, volumes: [data:/d]}",
		"  db: {image: x, profiles: [p], volumes: ['data:/d:ro']}",
		"  db: {image: x, volumes: ['data@copy:/d:ro']}",
		"  db: {image: x, pre_start: [{command: x, volumes: [data:/d]}]}",
		"  db: {image: x, profiles: [p], pre_start: [{command: x, volumes: [data:/d]}]}",
		"jobs: {db: {image: x, volumes: [data:/d], triggers: {manual: true}}}",
	} {
		testkit.Write(t, "compose.yaml", fmt.Sprintf(file, other))

		got, _, said := call{removed, "down -v backup", ""}.run(t)
		if want := "volume rm shop_notes"; got != want || !strings.Contains(said, "the Compose file also gives it to db.") {
			t.Errorf("%s: got %q and %q, want %q and that shop_data is kept for db", other, got, said, want)
		}

		got, _, said = call{removed, "down -v", ""}.run(t)
		if want := "volume rm shop_data shop_notes"; !strings.HasPrefix(got, want) {
			t.Errorf("%s: got %q and %q for the whole project, want %q", other, got, said, want)
		}
	}
}

func TestLists(t *testing.T) {
	enterShop(t)
	for _, want := range []struct {
		call
		out string
	}{
		{call{running, "ps -q db", ""}, "db-id\n"},
		{call{running, "ps --services", ""}, "db\nweb\n"},
		{call{removed, "ps -q web", ""}, ""},
		{call{untidy, "ps --format {{.Service}}", ""}, "tools\nold\n"},
		{call{untidy, "ps --orphans=false --services", ""}, "tools\n"},
		{call{untidy, "ps -a --format {{.Name}}:{{.State}}:{{.ExitCode}} db web", ""},
			"shop-db.0:exited:143\nshop-web-run-ab12.0:running:0\n"},
		{call{untidy, "ps --services --filter status=exited", ""}, "db\n"},
		{call{running, "ps --format {{.Publishers|json}} web", ""},
			strings.Repeat(`[{"URL":"0.0.0.0","TargetPort":80,"PublishedPort":8080,"Protocol":"tcp"}]`+"\n", 2)},
		{call{withCanary, "ps --format {{.Image}}:{{.Status}} web", ""}, "app:Up - (canary)\nold:Up -\n"},
		{call{troubled, "ps --format {{.State}} db", ""}, "restarting\n"},
		{call{running, "port web 80", ""}, "0.0.0.0:8080\n"},
		{call{untidy, "ls -a --format json", ""}, `[{"Name":"shop","Status":"exited(1), running(2)","Origin":""}]` + "\n"},
		{call{running, "ls -q --filter name=blog", ""}, ""},
		{call{nil, "config -q", ""}, ""},
		{call{nil, "config --services", ""}, "db\nreport\nweb\n"},
		{call{nil, "config --volumes", ""}, "archive\ndata\nfixed\n"},
		{call{nil, "config --profiles", ""}, "tools\n"},
		{call{nil, "--env-file ci.env config --images web", ""}, "app:ci\npostgres\n"},
	} {
		if _, out, said := want.run(t); out != want.out || said != "" {
			t.Errorf("%s: got %q and %q, want %q", want.line, out, said, want.out)
		}
	}
}

// What config prints is a Compose file of the same project.
func TestConfigReadsWhatItPrints(t *testing.T) {
	enterShop(t)
	_, want, _ := call{line: "config"}.run(t)
	for _, flags := range []string{"", "--format json", "--no-interpolate"} {
		call{line: "config -o printed.yaml " + flags}.run(t)
		_, got, said := call{line: "-f printed.yaml config"}.run(t)
		if flags == "--format json" { // it has no extensions
			got, _, _ = strings.Cut(got, "\n  report:")
		}
		if !strings.HasPrefix(want, got) || !strings.Contains(got, "postgres") || !strings.Contains(want, "$$HOME") {
			t.Errorf("after config %s: got\n%s%swant\n%s", flags, got, said, want)
		}
	}
}

func TestConfigKeepsLongValuesOnOneLine(t *testing.T) {
	enterShop(t)
	want := strings.Repeat("word ", 40) + "end"
	testkit.Write(t, "compose.yaml", "services: {web: {image: app, environment: {TEXT: "+want+"}}}")

	for _, line := range []string{"config", "config --no-interpolate"} {
		if _, got, said := (call{line: line}).run(t); !strings.Contains(got, want) {
			t.Errorf("%s: got\n%s%swant %q", line, got, said, want)
		}
	}
}

func TestCompletion(t *testing.T) {
	enterShop(t)
	for want, args := range map[string][]string{
		"tools\n:4\n": {"--profile", ""},
		"web:\n:2\n":  {"cp", "file", "w"},
		":0\n":        {"cp", "db:/dump", "w"},
	} {
		var got strings.Builder
		root := &cobra.Command{Use: "orch"}
		root.AddCommand(compose.NewCommand(console.NewEnv(nil)))
		root.SetOut(&got)
		root.SetErr(io.Discard)
		root.SetArgs(append([]string{cobra.ShellCompRequestCmd, "compose"}, args...))
		if err := root.ExecuteContext(t.Context()); err != nil || got.String() != want {
			t.Errorf("%q: got %q and %v, want %q", args, got.String(), err, want)
		}
	}
}
