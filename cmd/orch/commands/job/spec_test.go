package job_test

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/peer/identity"
)

func TestRunMakesTheJobThatTheFlagsAskFor(t *testing.T) {
	job := clitest.Save(t,
		`{"name":"web","image":"nginx:1","replicas":2,"env":{"A":"file"},"command":null,"ports":[{"published":80,"target":80}],"generation":9,"status":{"state":"running"}}`)
	env := clitest.Save(t, "# a comment\n\nA=\"quoted\"\nB=from file\nC\n")
	docker := func(change func(*api.Job)) api.Job {
		j := api.NewJob()
		j.Name, j.Image = "web", "nginx"
		change(&j)
		return j
	}
	for name, c := range map[string]struct {
		args  []string
		stdin string
		want  api.Job
	}{
		"defaults": {strings.Fields("nginx"), "", docker(func(*api.Job) {})},
		"flags end at the image": {strings.Fields("nginx nginx -g daemon -p 1:2"), "", docker(func(j *api.Job) {
			j.Command = []string{"nginx", "-g", "daemon", "-p", "1:2"}
		})},
		"all flags": {strings.Fields("-n 3 --type batch --cpus .5 -m 512MB --reserve-cpu 0.25 --reserve-memory 64m -e A=1 -e B=x=y -e C --env-file " + env +
			" -p 80:8080 -p 53:53/udp -l tier=front -l bare --restart on-failure:5 --stop-timeout 20 --start-timeout 1m --failover-after 90s --on-partition freeze --max-parallel 2 --pull always --pack nginx"), "",
			docker(func(j *api.Job) {
				j.Replicas, j.Type, j.OnPartition, j.MaxParallel, j.Pull, j.Pack = 3, api.BatchJob, "freeze", 2, "always", true
				j.Resources, j.Limits = api.Resources{CPUs: 250, Memory: 64 << 20}, api.Resources{CPUs: 500, Memory: 512 << 20}
				j.Env, j.Labels = map[string]string{"A": "1", "B": "x=y", "C": "from here"}, map[string]string{"tier": "front", "bare": ""}
				j.Ports = []api.Port{{Target: 8080, Published: 80, Protocol: "tcp", Mode: "host"},
					{Target: 53, Published: 53, Protocol: "udp", Mode: "host"}}
				j.Restart = api.Restart{Policy: "on-failure", Attempts: 5}
				j.MaxRestarts = 5
				j.StopTimeout, j.StartTimeout, j.FailoverAfter = api.Duration(20*time.Second),
					api.Duration(time.Minute), api.Duration(90*time.Second)
			})},
		"where the tasks may run": {[]string{"--constraint", "node.labels.zone == eu", "--constraint=node.hostname!=vps1",
			"--spread-over", "rack", "--max-per-node", "2", "nginx"}, "", docker(func(j *api.Job) {
			j.Constraints, j.SpreadOver, j.MaxPerNode = []string{"node.labels.zone==eu", "node.hostname!=vps1"}, "rack", 2
		})},
		"spread in the words of docker": {strings.Fields("--placement-pref spread=node.labels.rack nginx"),
			"", docker(func(j *api.Job) { j.SpreadOver = "rack" })},
		"limits follow -m": {strings.Fields("-m 1g --cpus 2 nginx"), "", docker(func(j *api.Job) {
			j.Resources = api.Resources{CPUs: 2000, Memory: 1 << 30}
			j.Limits = j.Resources
		})},
		"only a reservation": {strings.Fields("--reserve-memory 1g nginx"), "", docker(func(j *api.Job) { j.Resources.Memory = 1 << 30 })},
		"a process": {strings.Fields("--driver process -p 8080 -- sleep -x 1d"), "", docker(func(j *api.Job) {
			j.Driver, j.Image, j.Command = "process", "", []string{"sleep", "-x", "1d"}
			j.Ports = []api.Port{{Published: 8080, Protocol: "tcp", Mode: "host"}}
		})},
		"addresses": {strings.Fields("-p 127.0.0.1:6379:6379 -p [::1]:80:8080 -p 0:0::2:81:81/udp -p 0.0.0.0:82:82/tcp nginx"),
			"", docker(func(j *api.Job) {
				j.Ports = []api.Port{
					{Target: 6379, Published: 6379, HostIP: "127.0.0.1"}, {Target: 8080, Published: 80, HostIP: "::1"},
					{Target: 81, Published: 81, HostIP: "::2", Protocol: "udp"}, {Target: 82, Published: 82, HostIP: "0.0.0.0"},
				}
			})},
		"a file": {strings.Fields("-f " + job), "", docker(func(j *api.Job) {
			j.Image, j.Replicas, j.Env = "nginx:1", 2, map[string]string{"A": "file"}
			j.Ports = []api.Port{{Target: 80, Published: 80, Protocol: "tcp", Mode: "host"}}
		})},
		"flags override the file": {strings.Fields("-n 7 -e A=flag -p 81:81 -f " + job + " nginx:2"), "", docker(func(j *api.Job) {
			j.Image, j.Replicas, j.Env = "nginx:2", 7, map[string]string{"A": "flag"}
			j.Ports = []api.Port{{Target: 81, Published: 81, Protocol: "tcp", Mode: "host"}}
		})},
		"what nodes must allow": {strings.Fields("--privileged -v /srv/data:/data -v /etc/:/host/etc:ro -v /x:/y:rw --device /dev/fuse --device /dev/sda:r --device /dev/sdb:/dev/disk:rw --network host --pid host --ipc host nginx"), "",
			docker(func(j *api.Job) {
				j.Privileged, j.HostNamespaces = true, []string{"ipc", "network", "pid"}
				j.Volumes = []api.Volume{{Type: "bind", Source: "/srv/data", Target: "/data"},
					{Type: "bind", Source: "/etc", Target: "/host/etc", ReadOnly: true}, {Type: "bind", Source: "/x", Target: "/y"}}
				j.Devices = []api.Device{{Source: "/dev/fuse", Target: "/dev/fuse", Permissions: "rwm"},
					{Source: "/dev/sda", Target: "/dev/sda", Permissions: "r"}, {Source: "/dev/sdb",
						Target: "/dev/disk", Permissions: "rw"}}
			})},
		"networks": {strings.Fields("--network proxy,shop_back nginx"), "",
			docker(func(j *api.Job) { j.Labels = map[string]string{api.LabelNetworks: "proxy,shop_back"} })},
		"a UDP port": {strings.Fields("--expose 8125/udp --expose 80 nginx"), "",
			docker(func(j *api.Job) { j.Labels = map[string]string{api.LabelExpose: "8125/udp"} })},
		"the usual network": {strings.Fields("--network bridge nginx"), "", docker(func(*api.Job) {})},
		"flags of docker run": {strings.Fields("-u 1000:www -w /app/ --entrypoint sh --hostname db-1 --add-host db:10.0.0.5 --add-host v6=[::1] --add-host x:host-gateway --init --read-only " +
			"--tmpfs /run:size=64m --tmpfs /tmp/ --ulimit nofile=1024:2048 --ulimit core=-1 --pids-limit 99 --security-opt no-new-privileges=false --network none --gpus device=1 --cap-drop all --cap-add cap_net_admin --cap-add Chown nginx -c env"), "",
			docker(func(j *api.Job) {
				j.Command, j.CapAdd = []string{"-c", "env"}, []string{"CHOWN", "NET_ADMIN"}
				j.ContainerOptions = api.ContainerOptions{
					User: "1000:www", WorkingDir: "/app", Entrypoint: []string{"sh"}, Hostname: "db-1",
					ExtraHosts: []string{"db:10.0.0.5", "v6:::1", "x:host-gateway"},
					Init:       true, ReadOnly: true, Tmpfs: []string{"/run:size=64m", "/tmp"},
					Ulimits: map[string]api.Ulimit{"nofile": {Soft: 1024, Hard: 2048}, "core": {Soft: -1, Hard: -1}},
					CapDrop: []string{"ALL"}, PidsLimit: 99, NetworkMode: "none", NewPrivileges: true, GPUs: api.GPUs{IDs: []string{"1"}},
				}
			})},
		"what a Compose file can say": {strings.Fields("--shm-size 256m --sysctl net.core.somaxconn=1024 --stop-signal SIGINT --group-add audio --log-opt max-size=5m --platform linux/aarch64 " +
			"--network-alias www --memory-reservation 32m --container-label a=b --restart unless-stopped --ipc private --device nvidia.com/gpu=0 --device /dev/fuse -p 127.0.0.1:80-81:90-91/udp nginx"), "",
			docker(func(j *api.Job) {
				j.ContainerOptions = api.ContainerOptions{
					ShmSize: 256 << 20, Sysctls: map[string]string{"net.core.somaxconn": "1024"},
					StopSignal: "SIGINT", GroupAdd: []string{"audio"}, Aliases: []string{"www"},
					Logging:         api.Logging{Driver: "json-file", Options: map[string]string{"max-size": "5m"}},
					ContainerLabels: map[string]string{"a": "b"},
					GPUs:            api.GPUs{Driver: "cdi", IDs: []string{"nvidia.com/gpu=0"}},
				}
				j.Constraints, j.Resources.Memory = []string{"node.platform.os==linux", "node.platform.arch==arm64"}, 32<<20
				j.Devices = []api.Device{{Source: "/dev/fuse", Target: "/dev/fuse", Permissions: "rwm"}}
				j.Ports = []api.Port{{Published: 80, Target: 90, HostIP: "127.0.0.1", Protocol: "udp"},
					{Published: 81, Target: 91, HostIP: "127.0.0.1", Protocol: "udp"}}
			})},
		"--mount": {strings.Fields(`-v /a:/a:ro,z --mount src=pg,dst=/data/ --mount type=bind,source=/etc,target=/host,readonly --mount type=tmpfs,target=/run,tmpfs-size=1m --tmpfs /tmp ` +
			`--mount type=tmpfs,dst=/x --mount source=nfs,target=/nfs,ro=false,volume-driver=local,volume-opt=type=nfs,"volume-opt=o=addr=nas,rw" nginx`),
			"",
			docker(func(j *api.Job) {
				j.Volumes = []api.Volume{
					{Type: "bind", Source: "/a", Target: "/a", ReadOnly: true}, {Type: "volume", Source: "pg", Target: "/data"},
					{Type: "bind", Source: "/etc", Target: "/host", ReadOnly: true},
					{Type: "volume", Source: "nfs", Target: "/nfs", Driver: "local",
						Options: map[string]string{"type": "nfs", "o": "addr=nas,rw"}},
				}
				j.Tmpfs = []string{"/tmp", "/run:size=1048576", "/x"}
			})},
		"a health check": {[]string{"--health-cmd", "curl -f localhost", "--health-interval", "5s",
			"--health-timeout=2s", "--health-retries=9", "--health-start-period=1m", "nginx"}, "",
			docker(func(j *api.Job) {
				j.Healthcheck = api.Healthcheck{
					Test: []string{"CMD-SHELL", "curl -f localhost"}, Interval: api.Duration(5 * time.Second),
					Timeout: api.Duration(2 * time.Second),
					Retries: 9, StartPeriod: api.Duration(time.Minute),
				}
			})},
		"a health check by the node": {strings.Fields("--health-http :80/ready nginx"), "",
			docker(func(j *api.Job) { j.Healthcheck.HTTP = ":80/ready" })},
		"a check of a virtual host": {strings.Fields("--health-http example.org:80/ready nginx"), "",
			docker(func(j *api.Job) { j.Healthcheck.HTTP = "example.org:80/ready" })},
		"no health check": {strings.Fields("--no-healthcheck nginx"), "",
			docker(func(j *api.Job) { j.Healthcheck.Disable = true })},
		"copies": {strings.Fields("-v pg:/data --copies 2 --copy-every 5m nginx"), "", docker(func(j *api.Job) {
			j.Volumes = []api.Volume{{Type: "volume", Source: "pg", Target: "/data"}}
			j.Copies, j.CopyEvery, j.MaxPause, j.FailoverAfter = 2, api.Duration(5*time.Minute),
				api.Duration(time.Second), api.Duration(2*time.Minute)
		})},
		"secrets": {strings.Fields("--secret pin --secret conf:/etc/x.conf --secret source=key,target=tls.key,uid=7,gid=8,mode=0400 nginx"),
			"", docker(func(j *api.Job) {
				j.Secrets = []api.SecretFile{{Secret: "pin", Path: "/run/secrets/pin"}, {Secret: "conf", Path: "/etc/x.conf"},
					{Secret: "key", Path: "/run/secrets/tls.key", UID: 7, GID: 8, Mode: 0o400}}
			})},
		"no entry point": {[]string{"--entrypoint", "", "nginx", "sh"}, "",
			docker(func(j *api.Job) { j.Entrypoint, j.Command = []string{""}, []string{"sh"} })},
		"stdin": {strings.Fields("-f -"), `{"image":"nginx","resources":{"memory":"1g"}}`,
			docker(func(j *api.Job) { j.Resources.Memory = 1 << 30 })},
	} {
		f := clitest.NewCluster(nil)
		got := clitest.Call(f, clitest.Setup{Stdin: c.stdin, Env: map[string]string{"C": "from here"},
			Args: append([]string{"run", "-d", "--name", "web"}, c.args...)})
		if got.Code != 0 || len(f.JobList) != 1 {
			t.Errorf("%s: got %s", name, got.Text())
			continue
		}
		sent, _ := json.Marshal(f.JobList[0].Spec())
		want, _ := json.Marshal(c.want.Spec())
		if string(sent) != string(want) {
			t.Errorf("%s: sent\n%s\nwant\n%s", name, sent, want)
		}
	}
}

func TestRunRefusesASecurityProfile(t *testing.T) {
	got := clitest.Orch(clitest.NewCluster(nil), "run", "-d", "--security-opt", "seccomp=sec.json", "nginx")
	got.Want(t, exit.Usage, "--security-opt seccomp=sec.json: not supported")
}

// A flag of docker run that orch has no use for is ignored or refused as its key in a Compose file is.
func TestRunSaysWhatItIgnores(t *testing.T) {
	for flags, want := range map[string]string{
		"--dns 10.0.0.1 --dns 10.0.0.2":     "warning: --dns: ignored: tasks use the DNS servers of their node\n",
		"--oom-kill-disable":                "warning: --oom-kill-disable: ignored: a task that uses more",
		"--security-opt seccomp=unconfined": "warning: --security-opt seccomp=unconfined: ignored: the task keeps the default security settings",
		"-v /a:/a:Z":                        "warning: -v with Z: ignored: orch does not change SELinux labels",
	} {
		clitest.Orch(clitest.NewCluster(nil), strings.Fields("run -d "+flags+" nginx")...).Want(t, 0, want)
	}
	for flags, want := range map[string]string{
		"--log-driver gelf --log-opt a=b":       "--log-driver gelf: not supported: expected json-file, local or none",
		"--mac-address 02:00:00:00:00:01":       "--mac-address: not supported",
		"--cgroupns host":                       "--cgroupns: not supported: this is configured in each node's Docker engine",
		"--mount src=a,dst=/a,volume-subpath=b": "volume-subpath: not supported: mount the whole volume",
		"--mount dst=/a":                        "source=NAME is missing",
		"--mount src=a,dst=/a,tmpfs-size=1m":    "type volume does not accept tmpfs options",
		"--mount type=bind,src=a,dst=/a":        "must be an absolute path",
		"--mount type=image,src=a,dst=/a":       "must be volume, bind or tmpfs",
		"--mount src=a,dst=/a,size=1":           `unknown key "size"`,
		"--device example.test/disk=one":        "expected a GPU",
		"-p 80-82:80-81":                        "invalid port",
	} {
		clitest.Orch(clitest.NewCluster(nil), strings.Fields("run -d "+flags+" nginx")...).Want(t, exit.Usage, want)
	}
}

// A client does not send a join token, only the API token that is derived from it.
func TestTokenAndAddresses(t *testing.T) {
	secret := identity.NewSecret()
	file := clitest.Save(t, "from-file\n")
	for _, c := range []struct {
		env  map[string]string
		want string
	}{
		{nil, ""},
		{map[string]string{"ORCH_TOKEN": "from-env"}, "from-env"},
		{map[string]string{"ORCH_TOKEN": "from-env", "ORCH_TOKEN_FILE": file}, "from-file"},
		{map[string]string{"ORCH_TOKEN": secret.Token()}, secret.APIToken()},
		{map[string]string{"ORCH_TOKEN": secret.Token() + "\n"}, secret.APIToken()},
		{map[string]string{"ORCH_TOKEN": secret.APIToken()}, secret.APIToken()},
		{map[string]string{"ORCH_TOKEN": "orch-api-1-whatever"}, "orch-api-1-whatever"},
		{map[string]string{"ORCH_TOKEN": "a token of some proxy"}, "a token of some proxy"},
	} {
		f := clitest.ExampleCluster()
		if got := clitest.Call(f, clitest.Setup{Env: c.env, Args: []string{"jobs"}}); got.Code != 0 || f.Token != c.want {
			t.Errorf("%v: sent the token %q, want %q (exit %d)", c.env, f.Token, c.want, got.Code)
		}
	}
	mistyped := secret.Token()[:40]
	got := clitest.Call(clitest.ExampleCluster(), clitest.Setup{Env: map[string]string{"ORCH_TOKEN": mistyped}, Args: []string{"jobs"}})
	if got.Code != exit.Error || !strings.Contains(got.Err, "join token") || strings.Contains(got.Err, mistyped[12:20]) {
		t.Errorf("mistyped: got %s", got.Text())
	}
	got = clitest.Call(clitest.ExampleCluster(), clitest.Setup{Env: map[string]string{"ORCH_TOKEN_FILE": "/nosuch/token"}, Args: []string{"jobs"}})
	got.Want(t, exit.Error, "the token from ORCH_TOKEN_FILE: /nosuch/token: no such file")
	got = clitest.Call(clitest.ExampleCluster(), clitest.Setup{Env: map[string]string{"ORCH_API": "n1"}, Args: []string{"jobs"}})
	got.Want(t, exit.Usage, "ORCH_API: ")
}
