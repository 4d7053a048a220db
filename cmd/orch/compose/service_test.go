package compose_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/cmd/orch/compose"
)

// TestServices compares the job of a service with what Compose makes of the same lines.
func TestServices(t *testing.T) {
	for what, tt := range map[string]struct{ service, want string }{
		"an operating system": {"platform: linux", `{"constraints":["node.platform.os==linux"]}`},
		"an architecture":     {"platform: arm64", `{"constraints":["node.platform.arch==arm64"]}`},
		"another name for it": {"platform: linux/x86_64",
			`{"constraints":["node.platform.os==linux","node.platform.arch==amd64"]}`},
		"a variant": {"platform: linux/arm/v7",
			`{"constraints":["node.platform.os==linux","node.platform.arch==arm"]}`},
		"the network of the host": {"networks: [outside]", `{"host_namespaces":["network"]}`},
		"a range with ports of the file": {`ports: ["8000-8009:80", "8000:8000"]`,
			`{"ports":[{"mode":"ingress","protocol":"tcp","published":8001,"target":80},{"mode":"ingress","protocol":"tcp","published":8000,"target":8000}]}`},
		"a port for two protocols": {`ports: ["53:53", "53:53/udp"]`,
			`{"ports":[{"mode":"ingress","protocol":"tcp","published":53,"target":53},{"mode":"host","protocol":"udp","published":53,"target":53}]}`},
		"what all containers have": {"runtime: runc\n    cgroup: private\n    isolation: default", `{}`},
		"a template of Swarm":      {`hostname: "{{.Node.Hostname}}"`, `{}`},
		"restarts without a limit": {`restart: "on-failure:0"`, `{"restart":{"attempts":3,"policy":"on-failure"}}`},
		"a check with arguments": {`healthcheck: {test: [CMD-SHELL, pg_isready, -d, db]}`,
			`{"healthcheck":{"test":["CMD-SHELL","pg_isready","-d","db"]}}`},
		"no check, every minute": {`healthcheck: {test: [NONE], interval: 1m}`, `{"healthcheck":{"disable":true}}`},
		"a volume of one letter": {`volumes: ["d:/d", "d:/e:ro"]`,
			`{"volumes":[{"read_only":false,"source":"shop_d","target":"/d","type":"volume"},{"read_only":true,"source":"shop_d","target":"/e","type":"volume"}]}`},
		"copies of volumes": {`volumes: ["d@copy:/d:ro", {type: volume, source: d@copy, target: /e/, read_only: true}]`,
			`{"volumes":[{"read_only":true,"source":"shop_d","target":"/d","type":"copy"},{"read_only":true,"source":"shop_d","target":"/e","type":"copy"}]}`},
		"a log that nobody waits for": {`logging: {driver: json-file, options: {mode: non-blocking, max-buffer-size: 4m}}`,
			`{"logging":{"driver":"json-file","options":{"max-buffer-size":"4m","mode":"non-blocking"}}}`},
		"limits below reservations": {"cpus: 0.5\n    pids_limit: 200\n    deploy: {resources: {reservations: {cpus: 2}}}",
			`{"limits":{"cpus":0.5,"memory":0},"pids_limit":200,"resources":{"cpus":0.5,"memory":16777216}}`},
		"programs such as sudo":     {`security_opt: ["no-new-privileges:false"]`, `{"new_privileges":true}`},
		"no such programs":          {`security_opt: ["no-new-privileges=true"]`, `{}`},
		"no network":                {"network_mode: none\n    ports: [80]", `{"network_mode":"none"}`},
		"the network of a service":  {"network_mode: service:VPN", `{"network_mode":"job:shop-vpn"}`},
		"that of a container":       {"network_mode: container:tunnel", `{"network_mode":"job:shop-vpn"}`},
		"that of another project":   {"network_mode: container:gluetun", `{"network_mode":"job:gluetun"}`},
		"no log":                    {`logging: {driver: none, options: {max-size: 4m}}`, `{"logging":{"driver":"none"}}`},
		"a user of unset variables": {`user: "${USER_ID}:${GROUP_ID}"`, `{"user":":"}`},
		"all addresses of IPv4 and IPv6": {`ports: ["0.0.0.0:80:80", "[::]:80:80"]`,
			`{"ports":[{"host_ip":"0.0.0.0","mode":"ingress","protocol":"tcp","published":80,"target":80},{"host_ip":"::","mode":"ingress","protocol":"tcp","published":80,"target":80}]}`},
		"no restarts":             {`restart: "no"`, `{"restart":{"attempts":3,"policy":"no"}}`},
		"a GPU among the devices": {"devices: [nvidia.com/gpu=all]", `{"gpus":{"driver":"cdi","ids":["nvidia.com/gpu=all"]}}`},
		"all GPUs":                {"gpus: all", `{"gpus":{"count":-1}}`},
		"two GPUs for video": {"gpus: [{driver: nvidia, count: 2, capabilities: [video]}]",
			`{"gpus":{"capabilities":["video"],"count":2,"driver":"nvidia"}}`},
		"a reserved GPU":                 {"deploy: {resources: {reservations: {devices: [{driver: nvidia, count: 1, capabilities: [gpu]}]}}}", `{"gpus":{"count":1,"driver":"nvidia"}}`},
		"GPUs by their ids":              {"deploy: {resources: {reservations: {devices: [{device_ids: ['0', '3'], capabilities: [gpu]}]}}}", `{"gpus":{"ids":["0","3"]}}`},
		"reserved GPUs without a number": {"runtime: nvidia\n    deploy: {resources: {reservations: {devices: [{capabilities: [gpu]}]}}}", `{"gpus":{"count":-1}}`},
		"the runtime for GPUs":           {"runtime: nvidia", `{"gpus":{"count":-1}}`},
		"restarts until it is stopped":   {"restart: unless-stopped", `{}`},
	} {
		t.Run(what, func(t *testing.T) {
			plan := planOf(t,
				"services:\n  web:\n    image: x\n    "+tt.service+"\n  VPN: {image: x, container_name: tunnel}\nnetworks:\n  outside: {external: true, name: host}\nvolumes:\n  d:\n")
			at := slices.IndexFunc(plan.Services, func(s compose.Service) bool { return s.Name == "web" })
			job := unusual(t, plan.Services[at].Job)
			for _, key := range []string{"name", "image", "labels"} {
				delete(job, key)
			}
			if !strings.Contains(tt.service, "restart") {
				delete(job, "restart")
			}
			if after := plan.Services[at].After; strings.Contains(tt.want, "job:shop") != (len(after) == 1) {
				t.Errorf("it starts after %v", after)
			}
			if got, err := json.Marshal(job); err != nil || string(got) != tt.want || len(plan.Refused()) > 0 {
				t.Errorf("got %s %v %v\nwant %s", got, plan.Refused(), err, tt.want)
			}
		})
	}
}

func TestCopiesAreNotWritten(t *testing.T) {
	plan := planOf(t, "services:\n  backup:\n    image: x\n    volumes:\n      - data@copy:/data\nvolumes: {data: {}}\n")
	want := "compose.yaml:5: services.backup.volumes.0: a copy must be mounted read-only: use data@copy:/data:ro, or read_only: true"
	if got := plan.Refused(); len(got) != 1 || got[0].String() != want {
		t.Errorf("got %v, want %s", got, want)
	}
}

// TestNetworks has services of a project on networks with and without names of their own.
func TestNetworks(t *testing.T) {
	for service, want := range map[string]string{
		"networks: [default]":                         "shop_default",
		"restart: always":                             "shop_default",
		"networks: [back]":                            "shop_back",
		"networks: [proxy, default]":                  "proxy shop_default",
		"networks: [renamed, front]":                  "back edge_front",
		"network_mode: host":                          "shop_default",
		"networks: {proxy: {}, back: {aliases: [b]}}": "proxy shop_back",
	} {
		plan := planOf(t, "name: shop\nservices:\n  web:\n    image: x\n    "+service+`
networks:
  back:
  proxy: {external: true}
  renamed: {name: back}
  front: {external: true, name: edge_front}
`)
		if got := strings.Join(plan.Services[0].Job.Networks(), " "); got != want {
			t.Errorf("%s: the networks are %q, want %q", service, got, want)
		}
	}
}

// Other services send datagrams to the UDP ports that a file names, also to those that another service has outside.
func TestUDPPorts(t *testing.T) {
	for service, want := range map[string]string{
		`expose: ["80"]`: "[]",
		`expose: ["8125/udp", 80, "5000-5001/udp"]`:                  "[5000 5001 8125]",
		`ports: ["53:5353/udp", "54:54"]`:                            "[5353]",
		`ports: ["514/udp"], expose: ["514/udp", "515/udp"]`:         "[514 515]",
		`ports: ["514:1514/udp", {target: 514, protocol: udp}]`:      "[514 1514]",
		`networks: [inner], ports: ["53:5353/udp"]`:                  "[5353]",
		`network_mode: none, ports: ["514:514/udp"]`:                 "[]",
		`deploy: {mode: global}, ports: ["127.0.0.1:8125:8125/udp"]`: "[8125]",
	} {
		plan := planOf(t, "services:\n  web: {image: x, "+service+"}\nnetworks: {inner: {internal: true}}\n")
		if got := fmt.Sprint(plan.Services[0].Job.UDPPorts()); got != want || len(plan.Refused()) > 0 {
			t.Errorf("%s: UDP ports %s (refused: %v), want %s", service, got, plan.Refused(), want)
		}
	}
}

// TestLines checks that findings name the line of the value, also in lists that are made from several.
func TestLines(t *testing.T) {
	const content = `services:
  base:
    image: x
    security_opt: [apparmor=unconfined]
    volumes:
      - ./a:/a:Z
  web:
    extends: {service: base}
    security_opt:
      - seccomp=unconfined
    expose: ["80", "53/udp"]
    ports:
      - "7000-7002:7000-7002"
      - "192.0.2.7:7100-7109:7100-7109"
    volumes:
      - ./b:/b:Z
    mem_limit: 1m
    platform: linux
    deploy:
      endpoint_mode: dnsrr
      placement:
        constraints:
          - node.labels.zone==eu
          - ssd
`
	var got []string
	for _, f := range planOf(t, content).Findings {
		line, _, _ := strings.Cut(f.String(), ": ")
		got = append(got, strings.Join(append([]string{line, f.Key}, f.Also...), " "))
	}
	want := []string{
		"compose.yaml:6 services.base.volumes.0.bind.selinux compose.yaml:15",
		"compose.yaml:4 services.base.security_opt.0 compose.yaml:9",
		"compose.yaml:12 services.web.ports.3",
		"compose.yaml:20 services.web.deploy.endpoint_mode",
		"compose.yaml:17 services.web.mem_limit",
		"compose.yaml:22 services.web.deploy.placement.constraints",
	}
	if strings.Join(got, "\n") != strings.Join(want, "\n") {
		t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}
