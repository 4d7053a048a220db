package rights_test

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
)

// checked has the fields of a job with which it can get something of its node or of others, each with a use that is refused.
var checked = map[string]func(*api.Job){
	"name":            func(j *api.Job) { j.Name = "ledger-web" },
	"labels":          func(j *api.Job) { j.Labels[api.LabelProject] = "ledger" },
	"driver":          func(j *api.Job) { j.Driver = "process" },
	"priority":        func(j *api.Job) { j.Priority = 1 },
	"privileged":      func(j *api.Job) { j.Privileged = true },
	"host_namespaces": func(j *api.Job) { j.HostNamespaces = []string{"pid"} },
	"cap_add":         func(j *api.Job) { j.CapAdd = []string{"SYS_ADMIN"} },
	"devices.source":  func(j *api.Job) { j.Devices = []api.Device{{Source: "/dev/sda"}} },
	"gpus.ids":        func(j *api.Job) { j.GPUs.IDs = []string{"example.test/disk=one"} },
	"network_mode":    lentBy("ledger-api"),
	"secrets.secret":  secret("ledger_key"),
	"aliases":         func(j *api.Job) { on("ledger_default", "api.ledger")(j) },
	"hostname":        func(j *api.Job) { on("ledger_default")(j); j.Hostname = "api" },
	"ports.published": func(j *api.Job) { j.Ports = []api.Port{{Published: 7070, Target: 80}} },
	"ports.mode":      func(j *api.Job) { j.Ports = []api.Port{{Published: 443, Target: 80, Mode: api.PortIngress}} },

	"post_start.privileged": func(j *api.Job) { j.PostStart = []api.Hook{{Privileged: true}} },
	"pre_stop.privileged":   func(j *api.Job) { j.PreStop = []api.Hook{{Privileged: true}} },

	"domains.name": func(j *api.Job) { j.Domains = []api.Domain{{Name: "ledger.example.org"}} },
	"domains.cert": func(j *api.Job) { j.Domains = []api.Domain{{Name: "shop.example.org", Cert: "ledger_key"}} },
	"domains.auth": func(j *api.Job) { j.Domains = []api.Domain{{Name: "shop.example.org", Auth: "ledger_key"}} },
	"domains.to":   func(j *api.Job) { j.Domains = []api.Domain{{Name: "shop.example.org", To: "http://192.0.2.1"}} },

	"volumes.type":      mount(api.Volume{Type: "bind", Source: "/etc"}),
	"volumes.source":    volume("ledger_data"),
	"volumes.read_only": volume("shop_scripts"),
	"volumes.driver":    mount(api.Volume{Type: "volume", Source: "shop_new", Driver: "plugin"}),
	"volumes.options":   mount(api.Volume{Type: "volume", Source: "shop_new", Options: bind}),
}

// harmless has the fields that give a task nothing of its node or of others, with the reason.
var harmless = map[string]string{
	"the cluster sets it": `id generation etag template_hash created_at updated_at coordinator status
		rolled_back durability plan warnings secrets.version`,
	"it acts inside the container": `pull command env user working_dir entrypoint extra_hosts init read_only tmpfs ulimits.soft
		ulimits.hard cap_drop stop_signal shm_size sysctls group_add stdin_open tty pids_limit
		new_privileges attended unset_env no_copy logging.driver logging.options
		post_start.command post_start.env post_start.user post_start.working_dir
		pre_stop.command pre_stop.env pre_stop.user pre_stop.working_dir
		healthcheck.test healthcheck.http healthcheck.tcp healthcheck.interval healthcheck.timeout
		healthcheck.retries healthcheck.start_period
		healthcheck.disable secrets.path secrets.uid secrets.gid secrets.mode secrets.writable volumes.target`,
	"it says when, where and how often tasks run": `type replicas resources limits restart
		stop_timeout start_timeout failover_after on_partition
		max_parallel update pack constraints spread_over max_per_node schedule time_zone time_limit scratch copies
		copy_every max_pause volumes.data volumes.external max_attempts max_restarts autoscale`,
	"uploaded directories are checked, see TestClusterTokenAndUploadedFiles; other images are shared": `image digest`,
	"it affects only jobs of the same project, see TestApartGroupOfAProtectedJob":                     `apart`,
	"it is a detail of something that is checked": `propagation devices.target devices.permissions ports.target
		ports.protocol ports.host_ip ports.proxy_protocol needs domains.path domains.port domains.http domains.h2c domains.redirect
		domains.redirect_path domains.tls domains.strip domains.sticky domains.headers domains.allow
		domains.auth_headers domains.auth_signin`,
	"only an isolated cluster limits it, see TestTokenAndOptionsOfDomains": `domains.forward_auth domains.auth_prefix`,

	"GPUs need no allowance":                   `gpus.count gpus.driver gpus.capabilities gpus.options`,
	"SECURITY.md says that orch does not look": `container_labels`,
}

// TestEveryFieldOfAJobIsKnown fails for a new field until this package checks it, or it is found to be harmless.
func TestEveryFieldOfAJobIsKnown(t *testing.T) {
	known := map[string]bool{}
	for name := range checked {
		known[name] = true
	}
	for _, names := range harmless {
		for name := range strings.FieldsSeq(names) {
			known[name] = true
		}
	}
	var walk func(reflect.Type, string)
	walk = func(of reflect.Type, path string) {
		for slices.Contains([]reflect.Kind{reflect.Slice, reflect.Map, reflect.Pointer}, of.Kind()) {
			of = of.Elem()
		}
		switch {
		case known[path]:
			delete(known, path)
		case of.Kind() != reflect.Struct:
			t.Errorf("the field %s of a job is new: if a task can get something of its node or of others with it, check it in this package; then add it to checked or harmless", path)
		default:
			for field := range of.Fields() {
				name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
				if name == "" && !field.Anonymous {
					name = field.Name
				}
				walk(field.Type, strings.Trim(path+"."+name, "."))
			}
		}
	}
	walk(reflect.TypeFor[api.Job](), "")
	for name := range known {
		t.Errorf("jobs have no field %s", name)
	}
}

func TestCheckedFieldsAreRefused(t *testing.T) {
	for name, use := range checked {
		if err := example().CheckStore(ci, *job("shop", "new", use)); api.CodeOf(err) != api.Forbidden {
			t.Errorf("%s: got %v, want %s", name, err, api.Forbidden)
		}
	}
}
