package context_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/contexts"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/peer/identity"
)

// A user has a home directory, and runs commands against a fake cluster, or over HTTP if that is nil.
type user struct {
	t       *testing.T
	home    string
	cluster *clitest.Fake
	stdin   string
}

func newUser(t *testing.T) *user {
	return &user{t: t, home: t.TempDir(), cluster: clitest.ExampleCluster()}
}

// run runs a line, which may begin with variables.
func (u *user) run(line string) clitest.Result {
	setup := clitest.Setup{Env: map[string]string{"HOME": u.home}, Args: strings.Fields(line), Stdin: u.stdin}
	for strings.Contains(setup.Args[0], "=") {
		key, value, _ := strings.Cut(setup.Args[0], "=")
		setup.Env[key] = value
		setup.Args = setup.Args[1:]
	}
	if u.cluster == nil {
		return clitest.Call(nil, setup)
	}
	u.cluster.Endpoints, u.cluster.Token = nil, ""
	return clitest.Call(u.cluster, setup)
}

func (u *user) must(lines ...string) {
	u.t.Helper()
	for _, line := range lines {
		u.run(line).Want(u.t, exit.Done)
	}
}

// asks checks the addresses and the token with which a line has connected.
func (u *user) asks(line, addresses, token string) clitest.Result {
	u.t.Helper()
	r := u.run(line)
	if got := strings.Join(u.cluster.Endpoints, ","); got != addresses || u.cluster.Token != token {
		u.t.Errorf("%s: got %q with token %q, want %q with %q\n%s", line, got, u.cluster.Token, addresses, token, r.Text())
	}
	return r
}

func (u *user) file() string { return filepath.Join(u.home, ".config/orch/contexts.json") }

// install leaves the context that orch install makes.
func (u *user) install(name, address string) {
	err := contexts.File(u.file()).Edit(func(s *contexts.Set) error {
		s.Install(contexts.Installation{Cluster: name, Name: name, Members: []contexts.Machine{{Address: address}}})
		return nil
	})
	if err != nil {
		u.t.Fatal(err)
	}
}

func TestLifeOfAContext(t *testing.T) {
	u := newUser(t)
	u.run("context show").WantOut(t, "default\n")
	u.run("context create prod a:1,b:1 a:1 c:1 --description shop").Want(t, exit.Done, "orch context use prod").WantOut(t, "prod\n")
	u.must("context create old --docker host=ssh://root@old", "context use prod")
	u.run("context ls").WantOut(t, `NAME     DESCRIPTION      ADDRESSES
default  the local agent  127.0.0.1:7070
old      -                ssh://root@old
prod *   shop             a:1,b:1,c:1
`)
	u.run("context ls -q").WantOut(t, "default\nold\nprod\n")
	u.must("context update prod d:1")
	u.run("context inspect").WantOut(t, `[{"name":"prod","description":"shop","addresses":["d:1"],"current":true,"has_token":false}]`+"\n")
	u.run("__completeNoDesc --context p").WantOut(t, "prod\n:4\n")
	u.run("context rm prod old").Want(t, exit.Refused, "context prod is in use").WantOut(t, "old\n")
	u.must("context rm -f prod never")
	u.run("context ls -q").WantOut(t, "default\n")
	u.asks("jobs", console.DefaultAPI, "")
}

func TestWhatIsRefused(t *testing.T) {
	u := newUser(t)
	u.must("context create prod a:1")
	for line, want := range map[string]struct {
		code int
		says string
	}{
		"context create prod b:1":                {exit.Refused, "already exists"},
		"context create default b:1":             {exit.Usage, "cannot be changed"},
		"context create ../x b:1":                {exit.Usage, "invalid context name"},
		"context create x":                       {exit.Usage, "missing address"},
		"context create x root@first":            {exit.Usage, "prefix the address with ssh://"},
		"context create x ssh://a:b@first":       {exit.Usage, "must not contain a password"},
		"context create x --docker host=tcp://a": {exit.Usage, "only host=ssh://"},
		"context create x a:1 --token-file -":    {exit.Error, "no token found"},
		"context update prod":                    {exit.Usage, "nothing to update"},
		"context update x a:1":                   {exit.NotFound, `context "x" not found`},
		"context use x":                          {exit.NotFound, "orch context ls"},
		"context inspect x":                      {exit.NotFound, `context "x" not found`},
		"context rm x":                           {exit.NotFound, `context "x" not found`},
		"context rm default":                     {exit.Usage, "cannot be changed"},
		"--context x jobs":                       {exit.NotFound, `context "x" not found`},
		"ORCH_CONTEXT=x jobs":                    {exit.NotFound, `context "x" not found`},
		"jobs --context=":                        {exit.Usage, "requires a name"},
		"--context prod --api b:1 rm web":        {exit.Usage, "cannot be used together"},
		"ORCH_API=b:1 --context prod rm web":     {exit.Usage, "unset ORCH_API"},
		"--context prod systemd":                 {exit.Usage, "applies only to this host"},
		"--context prod lab ls":                  {exit.Usage, "applies only to this host"},
		"--context prod leave":                   {exit.Usage, "--context default"},
		"ORCH_CONTEXT=prod node drain self":      {exit.Usage, "instead of self"},
		"ORCH_CONTEXT=prod uninstall":            {exit.Usage, "orch --context default uninstall"},
	} {
		u.asks(line, "", "").Want(t, want.code, want.says)
	}
	u.run("HOME= context create x a:1").Want(t, exit.Error, "neither HOME nor XDG_CONFIG_HOME")
	u.run("HOME=/dev/null context create other a:1").Want(t, exit.Error, "cannot save contexts")
	u.run("context ls -q").WantOut(t, "default\nprod\n")
}

func TestWhichClusterIsAsked(t *testing.T) {
	u := newUser(t)
	u.must("context create prod p:1 p:2", "context create test t:1")
	u.asks("jobs", console.DefaultAPI, "")
	u.must("context use prod")
	for line, want := range map[string]string{
		"jobs":                                  "p:1,p:2",
		"ORCH_DATA_DIR=/agent jobs":             "p:1,p:2",
		"ORCH_CONTEXT=test jobs":                "t:1",
		"ORCH_CONTEXT=default jobs":             console.DefaultAPI,
		"ORCH_CONTEXT=test --context prod jobs": "p:1,p:2",
		"ORCH_CONTEXT=test ORCH_API=e:1 jobs":   "e:1",
		"ORCH_API=e:1 --api f:1 jobs":           "f:1",
		"HOME= jobs":                            console.DefaultAPI,
		"XDG_CONFIG_HOME=/nowhere jobs":         console.DefaultAPI,
		"leave":                                 "",
		"leave --context default":               console.DefaultAPI,
	} {
		u.cluster.Err = clitest.Unreachable()
		u.asks(line, want, "")
	}
	u.run("jobs").Want(t, exit.Unreachable, "hint: the addresses come from context prod")
	u.run("ORCH_API=e:1 context show").Want(t, exit.Done, "ORCH_API overrides all contexts").WantOut(t, "default\n")
}

func TestContextOfInstallIsNotChosen(t *testing.T) {
	u := newUser(t)
	u.cluster.Err = clitest.Unreachable()
	u.install("first", "f:1")
	u.install("other", "o:1")
	u.asks("jobs", "f:1", "")
	u.run("context show").WantOut(t, "first\n")
	for _, line := range []string{"ORCH_DATA_DIR=/agent jobs", "leave", "node drain self"} {
		u.asks(line, console.DefaultAPI, "")
	}
	u.must("context use default")
	u.asks("jobs", console.DefaultAPI, "")
	u.must("context use other", "context rm -f other")
	u.asks("jobs", console.DefaultAPI, "") // and not the cluster of first
}

func TestATokenStaysWithItsCluster(t *testing.T) {
	u := newUser(t)
	secret := identity.NewSecret()
	u.stdin = secret.Token() + "\r\n"
	u.must("context create prod p:1 --token-file -", "context create test t:1", "context use prod")
	u.asks("jobs", "p:1", secret.APIToken())
	u.asks("--api e:1 jobs", "e:1", "")
	u.asks("ORCH_TOKEN=other --context test jobs", "t:1", "").Want(t, exit.Done, "is not sent to context test")
	u.asks("ORCH_TOKEN=other --context default jobs", console.DefaultAPI, "other")

	stored, _ := os.ReadFile(u.file())
	info, _ := os.Stat(u.file())
	if strings.Contains(string(stored), "orch-join-") || info.Mode().Perm() != 0o600 {
		t.Errorf("got mode %v and\n%s\nwant 0600, and no join token", info.Mode(), stored)
	}
	if got := u.run("context inspect prod").Out; strings.Contains(got, secret.APIToken()) || !strings.Contains(got, `"has_token":true`) {
		t.Errorf("inspect: got %s, want that there is a token, and not its value", got)
	}

	u.must("context update prod p:1 p:2")
	u.asks("jobs", "p:1,p:2", secret.APIToken())
	u.run("context update prod q:1").Want(t, exit.Usage, "--no-token")
	u.must("context update prod q:1 --no-token")
	u.asks("jobs", "q:1", "")
}

func TestADamagedFileStopsOnlyWhatNeedsIt(t *testing.T) {
	u := newUser(t)
	u.must("context create prod p:1", "context use prod")
	const damaged = `{"chosen": "prod", "contexts": [`
	if err := os.WriteFile(u.file(), []byte(damaged), 0o600); err != nil {
		t.Fatal(err)
	}
	u.asks("rm web", "", "").Want(t, exit.Error, u.file()+" is damaged", "--context default")
	u.run("context create test t:1").Want(t, exit.Error, "is damaged")
	u.run("version").Want(t, exit.Done, "no server: ", "is damaged")
	u.must("--context default jobs", "--api p:1 jobs", "--version")
	if got, _ := os.ReadFile(u.file()); string(got) != damaged {
		t.Errorf("got the file %q, want it as it was", got)
	}
}

func TestWritesSayWhichClusterTheyChange(t *testing.T) {
	u := newUser(t)
	address := clitest.OverTheWire(t, u.cluster, "")
	u.cluster = nil
	nobody := testkit.Nobody(t)
	u.must("context create prod "+nobody+" "+address, "context use prod")
	for line, want := range map[string]int{
		"jobs": 0, "logs web": 0, "--api " + address + " stop -d web": 0,
		"stop -d web nightly": 1, "scale -d web=2": 1, "node cordon vps1": 1,
	} {
		r := u.run(line).Want(t, exit.Done)
		if got := strings.Count(r.Err, `Using context "prod" (`+address+")\n"); got != want {
			t.Errorf("got %d notices, want %d:\n%s", got, want, r.Transcript())
		}
	}
}
