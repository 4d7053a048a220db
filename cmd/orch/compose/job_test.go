package compose_test

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
)

// TestLabelsOfJobs has labels that only containers can have. They are left out, and the user is told.
func TestLabelsOfJobs(t *testing.T) {
	const content = `services:
  web:
    image: x
    deploy:
      labels:
        - team=shop
        - traefik.http.routers.web.tls.domains[0].main=example.org
        - traefik.enable=true
        - a key=x
`
	plan := planOf(t, content)
	if got, want := plan.Services[0].Job.Labels,
		map[string]string{"orch.project": "shop", "team": "shop", "traefik.enable": "true"}; !maps.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if f := plan.Findings; len(f) != 2 || len(plan.Refused()) > 0 || f[0].Where != "compose.yaml:9" || f[1].Where != "compose.yaml:5" ||
		!strings.Contains(f[1].Text, "Traefik") {
		t.Errorf("got %v, want that a key is no label, and that Traefik reads others", f)
	}
}

// TestLongNames has a service whose job could not have its name. It is reached by its name all the same.
func TestLongNames(t *testing.T) {
	name := "snuba-subscription-consumer-generic-metrics-counters"
	plan := planOf(t, "name: sentry-self-hosted\nservices:\n  "+name+": {image: x}\n  "+name+"2: {image: x}\n")
	if len(plan.Refused()) > 0 || plan.Services[0].Job.Name == plan.Services[1].Job.Name ||
		!slices.Equal(plan.Services[0].Job.Aliases, []string{name}) {
		t.Errorf("got %+v %v", plan.Services, plan.Refused())
	}
}

// TestReservationsOfEarlierReleases wants a new release to replace no container only to reserve less.
func TestReservationsOfEarlierReleases(t *testing.T) {
	p := read(t, write(t, "compose.yaml", "services:\n  web: {image: x, configs: [site], cpus: 0.05}\nconfigs: {site: {content: y}}\n"),
		compose.Source{})
	earlier := api.Resources{CPUs: 50, Memory: 64 << 20}
	for what, tt := range map[string]struct {
		change func(*api.Job)
		want   api.Resources
	}{
		"the same":                  {func(*api.Job) {}, earlier},
		"other labels":              {func(j *api.Job) { j.Labels = nil }, earlier},
		"another image":             {func(j *api.Job) { j.Image = "y" }, api.Resources{CPUs: 10, Memory: 16 << 20}},
		"a reservation of the file": {func(j *api.Job) { j.Resources.CPUs = 40 }, api.Resources{CPUs: 10, Memory: 16 << 20}},
	} {
		s := compose.Make(p).Services[0]
		old := s.Job
		old.Resources, old.Digest, old.Secrets = earlier, "sha256:"+strings.Repeat("a", 64), slices.Clone(old.Secrets)
		old.Secrets[0].Version = "1f"
		tt.change(&old)
		s.KeepReservation(old)
		if s.Job.Resources != tt.want {
			t.Errorf("%s: reserves %s, want %s", what, s.Job.Resources, tt.want)
		}
	}
}

// TestWhereDataIs has what a file says of volumes on the network.
func TestWhereDataIs(t *testing.T) {
	plan := planOf(t, `services:
  db: {image: x, volumes: ["data:/data"], x-orch-on-partition: freeze}
volumes: {data: {driver: local-persist, x-orch-data: network}}
`)
	if job := plan.Services[0].Job; len(plan.Findings) > 0 || !job.Frozen() || job.Volumes[0].Data != api.DataOnNetwork {
		t.Errorf("got %+v and %v", job, plan.Findings)
	}
}

// TestCopies has two volumes with copies, and one whose number of them is none.
func TestCopies(t *testing.T) {
	plan := planOf(t, `services:
  db: {image: x, volumes: ["data:/data", "log:/log"]}
  cache: {image: x, volumes: ["cache:/data"]}
volumes: {data: {x-orch-copies: 2}, log: {x-orch-copies: 1}, cache: {x-orch-copies: some}}
`)
	for _, s := range plan.Services {
		if want := map[string]int{"db": 2}[s.Name]; s.Job.Copies != want {
			t.Errorf("%s has %d copies, want %d", s.Name, s.Job.Copies, want)
		}
	}
	if len(plan.Findings) != 1 ||
		!strings.Contains(plan.Findings[0].String(), `volumes.cache.x-orch-copies: "some" is not a number of copies`) {
		t.Errorf("got %v, want one fault", plan.Findings)
	}
}

// TestSchedule has a service that runs every night, and one whose schedule cannot be.
func TestSchedule(t *testing.T) {
	plan := planOf(t, `services:
  backup: {image: x, restart: always, x-orch-schedule: "0 3 * * *", x-orch-time-zone: Europe/Berlin}
  each: {image: x, deploy: {mode: global}, x-orch-schedule: "@daily"}
`)
	if job := plan.Services[0].Job; job.Type != api.BatchJob || job.Schedule != "0 3 * * *" || job.TimeZone != "Europe/Berlin" {
		t.Errorf("got %+v", job)
	}
	if len(plan.Findings) != 1 || !strings.Contains(plan.Findings[0].String(), "only a batch job can have a schedule") {
		t.Errorf("got %v, want one fault", plan.Findings)
	}
}

// TestNeighbours has programs that ask the engine for containers, and a network of the machine's LAN that nobody uses.
func TestNeighbours(t *testing.T) {
	const socket = "volumes: [\"/var/run/docker.sock:/var/run/docker.sock\"]"
	plan := planOf(t, `services:
  updates: {image: "containrrr/watchtower:1.7", `+socket+`}
  heal: {image: willfarrell/autoheal, `+socket+`}
  proxy: {image: "docker.io/library/traefik:v3", `+socket+`}
  alone: {image: "traefik:v3"}
  stats: {image: portainer/portainer-ce, `+socket+`}
networks: {lan: {driver: macvlan}}
`)
	var got []string
	for _, f := range plan.Findings {
		got = append(got, f.Key)
	}
	slices.Sort(got)
	if want := []string{"services.heal.image", "services.proxy.image", "services.updates.image"}; !slices.Equal(got, want) ||
		len(plan.Refused()) > 0 {
		t.Errorf("got findings about %q and the errors %v, want %q", got, plan.Refused(), want)
	}
}

func TestEngineClientWithNamedNetwork(t *testing.T) {
	const socket = `volumes: ["/var/run/docker.sock:/var/run/docker.sock"]`
	plan := planOf(t, `services:
  hub: {image: hub, networks: [users], `+socket+`}
  runner: {image: runner, networks: [shared], environment: {NETWORK: shared}, `+socket+`}
  viewer: {image: viewer, networks: [default, shared], `+socket+`}
  db: {image: db, networks: [users]}
networks: {users: {name: hub-network}, shared: {external: true}}
`)

	var got []string
	for _, finding := range plan.Findings {
		got = append(got, finding.Key)
	}
	if want := []string{"services.hub.networks", "services.runner.networks"}; !slices.Equal(got, want) {
		t.Errorf("got findings about %q, want %q", got, want)
	}
}

func TestDomainPassesALogin(t *testing.T) {
	const domain = "x-orch-domains: [a.lan], "
	for keys, want := range map[string]bool{
		domain + "labels: [traefik.http.routers.a.middlewares=sso@file]":           true,
		domain + "labels: [traefik.http.middlewares.a.basicAuth.users=x]":          true,
		domain + "deploy: {labels: [traefik.http.routers.a.middlewares=sso@file]}": true,
		domain + "labels: [caddy.basic_auth.admin=x]":                              true,
		domain + "labels: [traefik.enable=true]":                                   false,
		"labels: [traefik.http.routers.a.middlewares=sso@file]":                    false,
	} {
		plan := planOf(t, "services: {a: {image: x, "+keys+"}}")
		got := slices.ContainsFunc(plan.Findings, func(f compose.Finding) bool { return strings.Contains(f.Text, "bypass the proxy") })
		if got != want {
			t.Errorf("%s: got %v, want a warning: %t", keys, plan.Findings, want)
		}
	}
}

// TestDomains has options that YAML splits from their entries, an entry that it takes for a map, and labels for a proxy that is not there.
func TestDomains(t *testing.T) {
	plan := planOf(t, `services:
  a: {image: x, x-orch-domains: [shop.example.org:8080, www.example.org,redirect=shop.example.org]}
  b: {image: x, x-orch-domains: [wiki.example.org: 80], x-orch-domain: typo.lan, deploy: {x-orch-domains: [deep.lan]}}
  c:
    image: x
    labels:
      traefik.http.routers.c.rule: `+"(Host(`blog.example.org`) || Host(`example.org`)) && PathPrefix(`/blog`)"+`
      traefik.http.services.c.loadbalancer.server.port: 2368
`)
	want := []api.Domain{{Name: "shop.example.org", Port: 8080}, {Name: "www.example.org", Redirect: "shop.example.org"}}
	if got := plan.Services[0].Job.Domains; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	for _, want := range []string{"no space after the colon", "[blog.example.org/blog:2368, example.org/blog:2368]",
		"x-orch-domain: ignored: unknown key", "deploy.x-orch-domains: ignored: this key must be set directly on one of the services"} {
		if !slices.ContainsFunc(plan.Findings, func(f compose.Finding) bool { return strings.Contains(f.String(), want) }) {
			t.Errorf("got %v, want %q", plan.Findings, want)
		}
	}
}
