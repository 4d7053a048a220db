package compose

import (
	"cmp"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"github.com/exitae337/orchestergo/api"
)

// DefaultReservation is what a task reserves if the Compose file does not say. It is small, since most services of a project do
// little, and Docker would start any number of them.
var DefaultReservation = api.Resources{CPUs: api.Core / 100, Memory: 16 << 20}

// resources sets what a task reserves, and what it can use at most. A limit reserves nothing, as with
// Docker.
func (p part) resources() {
	limits, reserved := &p.job.Limits, api.Resources{Memory: api.Bytes(p.MemReservation)}
	*limits = api.Resources{CPUs: cores(p.CPUS), Memory: api.Bytes(p.MemLimit)}
	if d := p.Deploy; d != nil {
		if r := d.Resources.Limits; r != nil {
			p.job.PidsLimit = cmp.Or(r.Pids, p.job.PidsLimit)
			limits.CPUs = cmp.Or(cores(float32(r.NanoCPUs)), limits.CPUs)
			limits.Memory = cmp.Or(api.Bytes(r.MemoryBytes), limits.Memory)
		}
		if r := d.Resources.Reservations; r != nil {
			reserved.CPUs = cores(float32(r.NanoCPUs))
			reserved.Memory = cmp.Or(api.Bytes(r.MemoryBytes), reserved.Memory)
		}
	}
	if limits.CPUs > 0 {
		reserved.CPUs = min(reserved.CPUs, limits.CPUs) // docker compose reserves no CPU, and takes any amount
	}
	or := func(usual api.Resources) api.Resources {
		if limits.CPUs > 0 {
			usual.CPUs = min(usual.CPUs, limits.CPUs)
		}
		if limits.Memory > 0 {
			usual.Memory = min(usual.Memory, limits.Memory)
		}
		return api.Resources{CPUs: cmp.Or(reserved.CPUs, usual.CPUs), Memory: cmp.Or(reserved.Memory, usual.Memory)}
	}
	p.made.earlier, p.job.Resources = or(api.NewJob().Resources), or(DefaultReservation)
}

// KeepReservation avoids a restart of a stored job. If old, the job of s in the cluster, was stored with the larger default
// reservation of earlier releases, and nothing else would replace its tasks, s keeps that reservation.
func (s *Service) KeepReservation(old api.Job) {
	if old.Resources != s.earlier {
		return
	}
	same := s.Job
	same.Resources, same.Digest = old.Resources, old.Digest
	same.Secrets = slices.Clone(same.Secrets)
	for i := range same.Secrets {
		f := &same.Secrets[i]
		if at := slices.IndexFunc(old.Secrets, func(o api.SecretFile) bool { return o.Path == f.Path }); at >= 0 {
			f.Version = old.Secrets[at].Version
		}
	}
	if same.TemplateHash(0) == old.TemplateHash(0) {
		s.Job.Resources = old.Resources
	}
}

func cores(n float32) api.CPUs { return api.CPUs(math.Round(float64(n) * float64(api.Core))) }

var roleConstraint = regexp.MustCompile(`^\s*node\.role\s*[=!]=`)

// placement applies deploy.placement: the constraints, the label to spread over, and the most tasks on one machine.
func (p part) placement() {
	if p.Deploy == nil {
		return
	}
	place := p.Deploy.Placement
	for i, text := range place.Constraints {
		if roleConstraint.MatchString(text) {
			p.warn(p.at("deploy", "placement", "constraints", fmt.Sprint(i)),
				"ignored: orch has no manager or worker roles")
			continue
		}
		p.job.Constraints, p.made.Constraints = append(p.job.Constraints, text), append(p.made.Constraints, text)
	}
	p.job.MaxPerNode = int(min(place.MaxReplicas, api.MaxReplicas))
	for i, one := range place.Preferences {
		label, ok := strings.CutPrefix(one.Spread, "node.labels.")
		if i > 0 || !ok {
			p.warn(p.at("deploy", "placement", "preferences", fmt.Sprint(i)),
				"ignored: tasks can be spread over only one node label, such as node.labels.zone")
			continue
		}
		p.job.SpreadOver = label
	}
}

// updates applies deploy.update_config, which says how tasks are replaced.
func (p part) updates() {
	if p.Deploy == nil || p.Deploy.UpdateConfig == nil {
		return
	}
	u := p.Deploy.UpdateConfig
	if u.Delay != 0 {
		p.job.MaxParallel = 1 // the user wants a slow update, and Swarm replaces one task at a time
	}
	if u.Parallelism != nil {
		p.job.MaxParallel = int(min(*u.Parallelism, api.MaxReplicas))
		if *u.Parallelism == 0 { // all at once
			p.job.MaxParallel = max(1, p.job.Replicas, p.job.Autoscale.Max)
		}
	}
	p.job.Update.Order, p.job.Update.FailureAction = u.Order, u.FailureAction
	p.job.Update.MaxFailureRatio = float64(u.MaxFailureRatio)
	if u.Monitor != 0 {
		monitor := api.Duration(u.Monitor)
		p.job.Update.Monitor = &monitor
	}
}

// secrets mounts the secrets and configs of the service as files in its containers.
func (p part) secrets() {
	add := func(kind, dir string, i int, ref types.FileReferenceConfig, object types.FileObjectConfig) {
		path := cmp.Or(ref.Target, ref.Source)
		if !strings.HasPrefix(path, "/") {
			path = dir + path
		}
		f := p.permissions[object.File]
		f.Secret, f.Path = object.Name, path
		for _, id := range []struct {
			key, from string
			to        *int
		}{{"uid", ref.UID, &f.UID}, {"gid", ref.GID, &f.GID}} {
			if _, err := fmt.Sscan(id.from, id.to); id.from != "" && err != nil {
				p.refuse(p.at(kind, fmt.Sprint(i), id.key), "%q is not a number", id.from)
			}
		}
		if ref.Mode != nil {
			f.Mode = int(*ref.Mode)
		}
		p.job.Secrets = append(p.job.Secrets, f)
	}
	for i, s := range p.Secrets {
		add("secrets", "/run/secrets/", i, types.FileReferenceConfig(s), types.FileObjectConfig(p.Project.Secrets[s.Source]))
	}
	for i, c := range p.Configs {
		add("configs", "/", i, types.FileReferenceConfig(c), types.FileObjectConfig(p.Project.Configs[c.Source]))
	}
}

// values adds to the plan the secrets and configs that some service uses and that are not external, so that they are stored in
// the cluster.
func (m *maker) values() {
	used := map[string]bool{}
	for _, s := range m.plan.Services {
		for _, f := range s.Job.Secrets {
			used[f.Secret] = true
		}
		for _, d := range s.Job.Domains {
			used[d.Auth] = d.Auth != ""
		}
	}
	m.plan.External = map[string]Finding{}
	add := func(kind, key string, o types.FileObjectConfig) {
		if !used[o.Name] {
			return
		}
		if o.External {
			m.plan.External[o.Name] = Finding{Where: m.where([]string{kind, key}), Key: kind + "." + key}
			return
		}
		v := Value{Name: o.Name, File: o.File, Content: []byte(o.Content)}
		if m.missing[o.File] {
			m.refuse([]string{kind, key, "file"}, "file not found: %s", o.File)
		}
		if o.Environment != "" && o.Content == "" {
			content, set := m.Environment[o.Environment]
			v.Content = []byte(content)
			if !set {
				m.refuse([]string{kind, key, "environment"}, "the variable %s is not set", o.Environment)
			}
		}
		m.plan.Values = append(m.plan.Values, v)
	}
	for _, key := range m.SecretNames() {
		add("secrets", key, types.FileObjectConfig(m.Secrets[key]))
	}
	for _, key := range m.ConfigNames() {
		add("configs", key, types.FileObjectConfig(m.Configs[key]))
	}
}
