package compose_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
)

const portNetworks = `
networks:
  a: {driver_opts: {com.docker.network.bridge.host_binding_ipv4: 127.0.0.2}}
  b: {driver_opts: {com.docker.network.bridge.host_binding_ipv4: 127.0.0.3}}
  first: {name: aaa}
  lan: {driver_opts: {com.docker.network.bridge.host_binding_ipv4: 192.0.2.7}}
  six: {enable_ipv6: true, driver_opts: {com.docker.network.bridge.host_binding_ipv4: "::1"}}
  all: {driver_opts: {com.docker.network.bridge.host_binding_ipv4: 0.0.0.0}}
  inner: {internal: true}
  shared: {external: true}
`

// serviceWith plans the project shop, whose service web has these keys.
func serviceWith(t *testing.T, keys string, deployed compose.Deployed) compose.Service {
	t.Helper()
	dir := write(t, "compose.yaml", "services:\n  web: {image: x, "+keys+"}"+portNetworks)
	plan := compose.MakeFor(read(t, dir, compose.Source{Project: "shop"}), deployed)
	if refused := plan.Refused(); len(refused) > 0 {
		t.Fatalf("%s: refused: %v", keys, refused)
	}
	return plan.Services[0]
}

// portsText lists the ports of a job, with "high" for each number of the range for free ports.
func portsText(job api.Job) string {
	var texts []string
	for _, p := range job.Ports {
		where := p.HostPort()
		if 30000 <= p.Published && p.Published <= 32767 {
			where = strings.Replace(where, fmt.Sprint(p.Published), "high", 1)
		}
		texts = append(texts, fmt.Sprintf("%s>%d/%s %s", where, p.Target, p.Protocol, p.Mode))
	}
	return strings.Join(texts, ", ")
}

// The addresses are those that Docker 28 binds for the same keys.
func TestNetworksRestrictPorts(t *testing.T) {
	for keys, want := range map[string]string{
		`networks: [a], ports: ["8080:80", "53:53/udp"]`:                     "127.0.0.2:8080>80/tcp ingress, 127.0.0.2:53>53/udp host",
		`networks: [a], ports: [{target: 80, published: 8080, mode: host}]`:  "127.0.0.2:8080>80/tcp host",
		`networks: [a], ports: ["80"]`:                                       "127.0.0.2:high>80/tcp ingress",
		`networks: [a], ports: ["0.0.0.0:8080:80", "127.0.0.1:8081:80"]`:     "0.0.0.0:8080>80/tcp ingress, 127.0.0.1:8081>80/tcp ingress",
		`networks: [lan], ports: ["8080:80"]`:                                "192.0.2.7:8080>80/tcp host",
		`networks: [all], ports: ["8080:80"]`:                                "0.0.0.0:8080>80/tcp ingress, [::]:8080>80/tcp ingress",
		`networks: [b, a], ports: ["8080:80"]`:                               "127.0.0.2:8080>80/tcp ingress",
		`networks: [a, first], ports: ["8080:80"]`:                           "8080>80/tcp ingress",
		`networks: [a, six], ports: ["8080:80"]`:                             "[::1]:8080>80/tcp ingress",
		`networks: {a: {}, b: {priority: 9}}, ports: ["8080:80"]`:            "127.0.0.2:8080>80/tcp ingress",
		`networks: {a: {}, b: {gw_priority: 9}}, ports: ["8080:80"]`:         "127.0.0.3:8080>80/tcp ingress",
		`networks: {inner: {gw_priority: 9}, b: {}}, ports: ["8080:80"]`:     "127.0.0.3:8080>80/tcp ingress",
		`networks: [inner], ports: ["8080:80", "127.0.0.1:81:81", "53/udp"]`: "",
		`networks: [inner], ports: ["25:25"], x-orch-proxy-protocol: ["25"]`: "",
		`networks: [inner, shared], ports: ["8080:80"]`:                      "8080>80/tcp ingress",
	} {
		if got := portsText(serviceWith(t, keys, compose.Deployed{}).Job); got != want {
			t.Errorf("%s: got %q, want %q", keys, got, want)
		}
	}
}

func TestExternalNetworksRestrictPorts(t *testing.T) {
	owner := func(network string) compose.Deployed {
		file := "services: {db: {image: x, networks: [n]}}\nnetworks: {n: {name: shared, " + network + "}}"
		return compose.Deployed{Others: compose.Make(read(t, write(t, "compose.yaml", file), compose.Source{Project: "edge"})).Jobs()}
	}
	inDocker := func(policy compose.PortPolicy) compose.Deployed {
		return compose.Deployed{InDocker: map[string]compose.PortPolicy{"shared": policy}}
	}
	for what, tt := range map[string]struct {
		deployed compose.Deployed
		want     string
	}{
		"internal in another project": {owner("internal: true"), ""},
		"bound in another project":    {owner("driver_opts: {" + compose.HostBindingOption + ": 127.0.0.2}"), "127.0.0.2:8080>80/tcp ingress"},
		"opened by another project":   {owner("driver_opts: {" + compose.HostBindingOption + ": 0.0.0.0}"), "8080>80/tcp ingress"},
		"internal in Docker":          {inDocker(compose.PortPolicy{Internal: true}), ""},
		"bound in Docker":             {inDocker(compose.PortPolicy{Address: "127.0.0.2"}), "127.0.0.2:8080>80/tcp ingress"},
	} {
		if got := portsText(serviceWith(t, `networks: [shared], ports: ["8080:80"]`, tt.deployed).Job); got != tt.want {
			t.Errorf("%s: got %q, want %q", what, got, tt.want)
		}
	}
}

func TestPublishedNumbers(t *testing.T) {
	has := func(name string, published, target int) api.Job {
		return api.Job{Name: name, Ports: []api.Port{{Published: published, Target: target, Protocol: "tcp"}}}
	}
	deployedAs := func(published, target int) compose.Deployed {
		return compose.Deployed{Jobs: map[string]api.Job{"shop-web": has("shop-web", published, target)}}
	}
	oneOff := deployedAs(6379, 6379)
	oneOff.OneOff = true

	for _, tt := range []struct {
		ports    string
		deployed compose.Deployed
		want     string
	}{
		{`"6379"`, compose.Deployed{}, "high>6379/tcp ingress"},
		{`"0:6379", "127.0.0.1::6380"`, compose.Deployed{}, "high>6379/tcp ingress, 127.0.0.1:high>6380/tcp ingress"},
		{`"90-91/udp"`, compose.Deployed{}, "high>90/udp host, high>91/udp host"},
		{`{target: 80, published: 0, mode: host}, {target: 80}`, compose.Deployed{}, "high>80/tcp host, high>80/tcp ingress"},
		{`"6379"`, deployedAs(6379, 6379), "6379>6379/tcp ingress"},
		{`"6379"`, oneOff, "high>6379/tcp ingress"},
		{`"6379/udp", "6380"`, deployedAs(6379, 6379), "high>6379/udp host, high>6380/tcp ingress"},
		{`"6379", "6379:1"`, deployedAs(6379, 6379), "high>6379/tcp ingress, 6379>1/tcp ingress"},
		{`"8000-8009:80"`, deployedAs(8005, 80), "8005>80/tcp ingress"},
		{`"8000-8009:80"`, deployedAs(9000, 80), "8000>80/tcp ingress"},
		{`"8000-8009:80"`, compose.Deployed{Others: []api.Job{has("other", 8000, 1)}}, "8001>80/tcp ingress"},
	} {
		if got := portsText(serviceWith(t, "ports: ["+tt.ports+"]", tt.deployed).Job); got != tt.want {
			t.Errorf("%s with %v: got %q, want %q", tt.ports, tt.deployed.Jobs["shop-web"].Ports, got, tt.want)
		}
	}

	preferred := serviceWith(t, `ports: ["6379"]`, compose.Deployed{}).Job.Ports[0].Published
	beside := serviceWith(t, `ports: ["6379"]`, compose.Deployed{Others: []api.Job{has("other", preferred, 1)}})
	if got := beside.Job.Ports[0].Published; got == preferred {
		t.Errorf("got port %d, want one that the other job does not have", got)
	}
}
