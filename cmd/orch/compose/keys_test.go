package compose_test

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/compose-spec/compose-go/v2/types"

	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/scenarios/testkit"
)

// TestEveryKeyIsInTheTable fails when a new version of compose-go knows a key that the table does not have,
// and when the table has one that no file can have.
func TestEveryKeyIsInTheTable(t *testing.T) {
	keys := compose.Keys()
	var all types.Project
	fill(reflect.ValueOf(&all).Elem(), 0)
	seen := map[string]bool{"services.x-orch-on-partition": true, "services.x-orch-scratch": true, "services.x-orch-copies": true, "services.x-orch-schedule": true, "services.x-orch-time-zone": true, "services.x-orch-proxy-protocol": true, "volumes.x-orch-data": true, "volumes.x-orch-copies": true}
	compose.Visit(reflect.ValueOf(all), "", nil, func(kind string, _ []string) bool {
		if strings.Contains(kind, "x-") {
			return true
		}
		seen[kind] = true
		at := slices.IndexFunc(keys, func(k compose.Key) bool { return k.Path == kind })
		if at < 0 {
			t.Errorf("the table does not have %s", kind)
		}
		return at >= 0 && keys[at].Support == "yes"
	})
	for i, k := range keys {
		if !seen[k.Path] {
			t.Errorf("no file can have %s, or a key above it is not honoured", k.Path)
		}
		if slices.ContainsFunc(keys[:i], func(o compose.Key) bool { return o.Path == k.Path }) {
			t.Errorf("%s is in the table twice", k.Path)
		}
		if k.Note == "" && (k.Support == "ignored" || k.Support == "refused") {
			t.Errorf("%s has no note that says what to do", k.Path)
		}
	}
}

// fill gives v and all that is below it values that are not empty.
func fill(v reflect.Value, depth int) {
	if depth > 20 || !v.CanSet() {
		return
	}
	switch v.Kind() {
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem(), depth+1)
	case reflect.Struct:
		for i := range v.NumField() {
			fill(v.Field(i), depth+1)
		}
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fill(v.Index(0), depth+1)
	case reflect.Map:
		one := reflect.New(v.Type().Elem()).Elem()
		fill(one, depth+1)
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(reflect.ValueOf("x-any").Convert(v.Type().Key()), one)
	case reflect.String:
		v.SetString("any")
	case reflect.Bool:
		v.SetBool(true)
	case reflect.Int, reflect.Int64:
		v.SetInt(1)
	case reflect.Uint16, reflect.Uint32, reflect.Uint64:
		v.SetUint(1)
	case reflect.Float32, reflect.Float64:
		v.SetFloat(1)
	case reflect.Interface:
		v.Set(reflect.ValueOf("any"))
	default:
		panic(v.Kind())
	}
}

// page has the table for users.
const page = "../../../.github/compose.md"

// intro answers whether a file will work, before the table of the keys. It has ' for each backtick.
const intro = `# Compose files

'orch deploy' runs the Compose file of the directory you are in. Most files run as they are. 'orch deploy --dry-run' says what is different
with yours, and changes nothing.

## What differs from docker compose

- **Ports** are open on every machine, and lead to a task that is ready. '127.0.0.1:5432:5432' is open on that
  address of every machine. UDP ports, and ports with another address, are open only on the machine that runs the task.
- **Between services**, all TCP ports are open. A service gets datagrams on the UDP ports that 'expose' or 'ports' names: StatsD needs
  'expose: ["8125/udp"]'.
- **Named volumes** stay on the machine where a service first needs them, and the service stays with them.
- **A backup** can read a copy of a volume that has 'x-orch-copies', as in 'pgdata@copy:/data:ro'. The volume 'pgdata' has to be declared.
- **Directories** such as './data:/data' keep the service on the machine where you run 'orch deploy'. With 'x-orch-copies: 0'
  below the service, it can move with them. They have the same path on each machine then.
- **Files**, and directories of the project that are mounted read-only, are copied to all machines. After a change, run 'orch deploy'
  again. A service that another directory keeps on this machine mounts them as they are.
- **A service without 'restart'** starts again after a failure. If its program ends without an error, it has ended, and runs again at the
  next 'orch deploy'.
- **Health checks**: a service that was healthy and is not any more is restarted. A check whose program the image does not have counts as none.
- **'depends_on'** holds while 'orch deploy' runs. After a machine has failed, its services start in any order.
- **Networks** do not separate services: each can reach all others by full names, such as 'db.shop'.
- **A service in the network of another one**, as with 'network_mode: service:vpn', runs on the same machine, and starts again whenever that
  one does. If it gets a new container for that, files outside its volumes are lost. If one of them has to stay on a machine, all do.
- **Services that share a volume** run on one machine, and each has the limits of all: their constraints, what they need to be allowed, and
  the directories of this machine. 'orch deploy' refuses a new mount of a directory if a volume of these services is on another machine.
  It makes a new volume that they share before any of them starts. If the token may not make volumes, one service starts first.
- **Projects** have one name for all machines. If nobody chose it with '-p' or 'name:', it is that of the directory. 'orch deploy' then
  refuses a project of that name which comes from elsewhere, and asks for '-p NAME' or '--take-over'. Two checkouts of one git repository
  are the same place. Without git, the machine and the directory count.
- **Full names** of services come before those of the internet: with a service 'go' in a project 'dev', no container reaches 'go.dev'.
- **Programs** cannot gain rights, as 'sudo' does.
- **A service that watches a machine**, since it mounts the socket of the engine, '/var/lib/docker', '/proc', '/sys' or '/', runs on the machine
  where you first deploy it, and so do services that share a volume or a network with it. A constraint chooses another machine, and
  'mode: global' all. If its volume is on another machine, it runs there. With 'x-orch-copies', it starts here and can move. A service that runs
  already stays as it is.
- **Tools that ask the Docker engine**, such as Portainer, show the containers of the project 'shop' as 'shop-orch', and only those of their own
  machine.
- **A proxy that finds services by their labels**, such as Traefik, sees only the containers of its own machine. So 'orch deploy' runs it and
  those services of its file on one machine. For a service of another project, write 'node.hostname==NAME' below 'deploy.placement.constraints'.
- **GPUs**: a service runs only on a machine that has as many as it asks for. Several services can use the same one. 'orch nodes -o wide'
  shows how many a machine has. If that is wrong, start its agent with 'orch start --gpus 1'. 'devices: [nvidia.com/gpu=all]' gives GPUs too.

## What a machine has to allow

Containers cannot use more of a machine than its owner allows. Start the agent with 'orch start --allow host-mounts,devices'. If systemd
runs it, write 'ORCH_ALLOW=host-mounts,devices' into '/etc/orch/env' in place of any line that begins with 'ORCH_ALLOW', and run
'systemctl restart orch'. Containers keep running meanwhile.

| the file has | the machine allows |
|---|---|
| a directory or file of the machine that is not copied: './data:/data', '/var/log:/var/log' | 'host-mounts' |
| a named volume that orch did not make | 'host-mounts' |
| '/var/run/docker.sock' | 'host-mounts,engine-socket' |
| 'devices' | 'devices' |
| 'network_mode: host', 'pid: host' or 'ipc: host' | 'host-namespaces' |
| 'cap_add', as with 'NET_ADMIN' | 'capabilities'; for 'NET_RAW', 'net-raw' |
| 'privileged: true' | 'privileged' |

With each of these except 'net-raw', a container can become root on the machine.

Containers do not get the capability 'NET_RAW' that Docker gives them. Every service answers 'ping', but the 'ping' of the image 'busybox' needs
that capability, and so does that of Debian 12. They say "permission denied" or "Operation not permitted", and a loop such as 'until ping -c1 db'
never ends. Give such a service 'cap_add: [NET_RAW]', so that it runs only on machines with '--allow net-raw'. The 'ping' of Alpine works without it.

## What does not work

'orch deploy' refuses a file, and names the line, if it has

- AI models,
- hooks ('post_start', 'pre_stop') or timed jobs,
- Windows containers.

## Deploy from a laptop or CI

The machine that runs 'orch deploy' need not be a node. Start a node with '--api 10.0.0.5:7070', and run
'ORCH_API=https://10.0.0.5:7070 ORCH_TOKEN=… orch deploy'.

| the file has | what happens | the token |
|---|---|---|
| files, and directories of the project with ':ro' | They are sent to the cluster. That needs no Docker. | 'deploy' or 'admin' |
| 'build' | Docker builds the image on this machine, for the processor of the node that answers or for 'platform', and it is sent. Nothing is built if the cluster has all images, made of the same files. | 'admin', since all projects share the names of images |
| another directory, such as './data:/data' | It is refused: run 'orch deploy' on the node that is to have the data. | |
| the socket of the engine, '/proc', '/sys' or '/' | The service runs on the node that answers, if that allows it. | 'admin', or 'deploy' with '--allow' |

With a 'deploy' token, push images to a registry, name them as 'image', and run 'orch deploy --no-build'.

## Move a project from docker compose

Allow 'host-mounts' on the machine that has the project, as above. Then run there:

'''
docker compose down       # without -v, which would delete the volumes
orch deploy
'''

Services with volumes start on this machine and find their data. 'orch move' and 'orch node drain' take them elsewhere later, with their
volumes. All others can run anywhere.

Two databases on the same files destroy them. So 'orch deploy' refuses a new service that writes to the same volume or directory as

- a container that docker compose runs for this project, or with the same image, or that would start again with the Docker engine;
- a service that the file does not have any more, as after 'db' was renamed to 'database'. With '--prune', that one stops first.

## All keys

- **yes**: it does what it says.
- **no effect**: leaving it out changes nothing.
- **ignored**: the project runs without it, and 'orch deploy' says so, unless that asks nothing of you, as SELinux labels do on a machine without it.
- **refused**: the project would not work without it, so 'orch deploy' changes nothing and names the line.

A test writes this page from the program.

| key | | |
|---|---|---|
`

// TestTable checks that the page is up to date; UPDATE_GOLDEN=1 writes it.
func TestTable(t *testing.T) {
	if want := table(); testkit.Golden(t, page, want) != want {
		t.Errorf("%s is not what the program does: UPDATE_GOLDEN=1 go test ./cmd/orch/compose", page)
	}
}

// table returns the page for users on what orch does with each key of a Compose file, in Markdown.
func table() string {
	b := strings.Builder{}
	b.WriteString(strings.ReplaceAll(intro, "'", "`"))
	for _, k := range compose.Keys() {
		if k.Path != "services.name" { // users write it before the colon
			fmt.Fprintf(&b, "| `%s` | %s | %s |\n", k.Path, k.Support, k.Note)
		}
	}
	return b.String()
}
