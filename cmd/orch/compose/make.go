package compose

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"github.com/exitae337/orchestergo/api"
)

// Plan is what a project wants of a cluster.
type Plan struct {
	Project  string
	Services []Service // in the order in which they start
	Builders []Service // they are not deployed, but their builds make images of Services, see [Plan.Builds]
	Disabled []string  // the jobs of services that belong to a profile which is not asked for
	NodeDir  NodeDir   // where the paths are that Services mount; the zero value means this machine
	Values   []Value
	External map[string]Finding // where the files declare each external secret or config that Services use, without a Text
	Findings []Finding

	// WantedHere has the named volumes of disabled services that write to a path of the project's node, as a backup does. Those services
	// can run later only if these volumes are on that node.
	WantedHere []string

	ownImages []string // the names of all images that the files can build, also in profiles that are not enabled
}

// Jobs returns the jobs of the services.
func (p Plan) Jobs() (jobs []api.Job) {
	for _, s := range p.Services {
		jobs = append(jobs, s.Job)
	}
	return jobs
}

// Has reports whether a job is that of one of the services.
func (p Plan) Has(job string) bool {
	return slices.ContainsFunc(p.Services, func(s Service) bool { return s.Job.Name == job })
}

// Service is a service of the files as a job.
type Service struct {
	Name      string
	Job       api.Job
	After     []Condition        // the services to wait for before the job starts
	Build     *types.BuildConfig // makes the image, unless it is nil
	Dirs      []string           // directories of this machine that the job mounts, and that may be missing
	Mounts    []string           // the paths that it mounts and that only this machine has
	Originals []Original         // what those of them stand for that the NodeDir of the plan has replaced
	Adopts    []api.Volume       // named volumes that this machine has, while the cluster does not know them yet
	Trees     []Tree             // files and directories that the other machines get as images
	Copies    []Copy             // the mounts that are replaced by Trees or by configs
	NewLive   []Copy             // what it mounts in place of a copy because the host may change it, unless the deployed job does too
	Finds     []string           // the services whose containers it looks for on its own machine, as a proxy does
	Platform  string             // of the machines that can run it, as the file has it; "" means all

	Tags  []string // the names that Build gives the image
	Bases []string // the project's own images that Build uses or mentions, see [Plan.findBases]

	StepOf string // the service of whose pre_start this is a step, or ""; steps follow their service in the plan, in their order
	IsJob  bool   // the files have it below jobs

	PullsPeriodically bool // pull_policy is daily, weekly or every_*, for which the job has the policy "always"

	NamesCopies bool     // the file gives a number of copies, be it 0, for the service or one of its volumes
	Constraints []string // those of its job that the file has below deploy.placement
	Watches     []string // the mounts that make it a monitoring service, such as /proc or the socket of the engine

	parent  string        // see [derivation]
	inputs  []string      // arguments of docker build, see [part.buildInputs]
	earlier api.Resources // the reservation of a task in a job that an earlier release has stored

	newPorts map[portKey]portRange // the published ports that the plan has chosen, each with the numbers that it may have

	contextImages []string          // the images of the services that are additional contexts of the build
	instructions  string            // the content of the Dockerfile, or "" if it cannot be read here
	secrets       map[string]string // the values of the build's secrets that come from variables, by their entry in inputs
}

// Here returns why the job of s can run only on the machine where orch deploy runs, or on that of the plan's NodeDir, or "" if it can
// run on others.
func (s Service) Here() string {
	if len(s.Mounts) == 0 {
		return ""
	}
	return "it mounts " + strings.Join(s.Mounts, ", ")
}

// Condition is an entry of depends_on: a service to wait for, and the state that it has to reach: [Started], [Healthy] or
// [Ended].
type Condition struct{ Service, Condition string }

// The conditions that a service runs, that its health checks pass, and that it has ended well.
const (
	Started = types.ServiceConditionStarted
	Healthy = types.ServiceConditionHealthy
	Ended   = types.ServiceConditionCompletedSuccessfully
)

// Value is a secret or config that the cluster has to keep.
type Value struct {
	Name    string // in the cluster
	Content []byte
	File    string // has the content, unless it is ""
}

// maker turns a loaded project into a [Plan], and collects the findings on the way.
type maker struct {
	*Project
	plan       Plan
	deployed   Deployed
	migratable map[string]api.Volume // the named volumes that replace bind mounts, by their directory; see findMigratable
	spellings  map[string]spelling   // see [Project.pathSpellings]; nil without a NodeDir or a Site
	building   []string              // the services that contextImage is adding as builders
}

// Make returns the jobs, secrets and findings for the project p. The plan can be deployed only if [Plan.Refused] is empty.
func Make(p *Project) Plan { return MakeFor(p, Deployed{}) }

// MakeFor is like [Make] for a project that the cluster knows. What is mounted there stays mounted.
func MakeFor(p *Project, deployed Deployed) Plan {
	m := &maker{Project: p, plan: Plan{Project: p.Name}, deployed: deployed}
	m.checkKeys()
	m.checkNetworks()
	m.resolveNetworkOwners()
	m.useNodeDir()
	m.findMigratable()
	m.findOwnImages()
	taken := map[string]string{}
	for _, name := range m.order() {
		m.warnOfNestedKeys(p.Services[name])
		s := m.service(p.Services[name])
		if other := taken[s.Job.Name]; other != "" {
			m.refuse([]string{"services", name}, "this service would have the same job name as %s", other)
		}
		taken[s.Job.Name] = name
		m.plan.Services = append(m.plan.Services, s)
	}
	for _, name := range p.DisabledServiceNames() {
		m.plan.Disabled = append(m.plan.Disabled, JobName(p.Name, name))
	}
	m.plan.WantedHere = m.volumesWantedHere()
	m.plan.findBases()
	m.warnOfContainerNames()
	m.inheritGuards()
	m.values()
	m.keepMounts()
	return m.plan
}

// Refused returns the findings because of which the project cannot run.
func (p Plan) Refused() []Finding {
	return slices.DeleteFunc(slices.Clone(p.Findings), func(f Finding) bool { return !f.Refused })
}

func (m *maker) warn(path []string, text string, args ...any) {
	m.add(path, Finding{Text: fmt.Sprintf(text, args...)})
}

func (m *maker) refuse(path []string, text string, args ...any) {
	m.add(path, Finding{Text: fmt.Sprintf(text, args...), Refused: true})
}

// add adds f as a finding about the value at that path in the Compose files. A warning with the text and the key of an earlier one
// only adds its line to that.
func (m *maker) add(path []string, f Finding) {
	if m.repeatsParent(path, f.Text) {
		return
	}
	path = m.asWritten(path)
	f.Where, f.Key = m.where(path), strings.Join(path, ".")
	if f.Refused {
		f.Text += m.unset(path)
	}
	same := func(o Finding) bool { return o.Text == f.Text && subject(o.Key) == subject(f.Key) }
	i := slices.IndexFunc(m.plan.Findings, same)
	if f.Refused || f.Where == "" || i < 0 {
		m.plan.Findings = append(m.plan.Findings, f)
		return
	}
	if o := &m.plan.Findings[i]; o.Where != f.Where && !slices.Contains(o.Also, f.Where) {
		o.Also = append(o.Also, f.Where)
	}
}

// subject returns the last name in a dotted key, without the number of an item: "ports" for "services.web.ports.0".
func subject(key string) string {
	key = strings.TrimRight(key, ".0123456789")
	return key[strings.LastIndexByte(key, '.')+1:]
}

// checkKeys warns of each key in the project that the table of keys ignores, and refuses those that it refuses or lacks.
func (m *maker) checkKeys() {
	visit(reflect.ValueOf(*m.Project.Project), "", nil, func(kind string, path []string) bool {
		k, known := lookUp(kind)
		switch {
		case !known:
			m.refuse(path, "orch does not support this key")
		case k.verdict == isIgnored && k.places == nil:
			m.add(path, Finding{Text: "ignored: " + k.note, selinux: k.selinux})
		case k.verdict == isRefused:
			m.refuse(path, "not supported: %s", k.note)
		}
		return known && k.verdict == isHonoured && kind != "services.pre_start" // its steps are visited as services
	})
	for _, k := range keys {
		if k.places == nil {
			continue
		}
		for _, path := range k.places(m.Project) {
			m.warn(path, "ignored: %s", k.note)
		}
	}
}

// order returns the names of the services, each after those that it depends on or is built from. Compose-go
// has seen to it that there is no circle of dependencies.
func (m *maker) order() []string {
	var names []string
	seen := map[string]bool{}
	var add func(name string)
	add = func(name string) {
		s, ok := m.Services[name]
		if !ok || seen[name] {
			return
		}
		seen[name] = true
		for _, other := range sorted(s.DependsOn) {
			add(other)
		}
		if s.Build != nil {
			for _, from := range s.Build.AdditionalContexts {
				add(strings.TrimPrefix(from, types.ServicePrefix))
			}
		}
		names = append(names, name)
		for i := range s.PreStart {
			add(stepName(name, i))
		}
	}
	for _, name := range m.ServiceNames() {
		add(name)
	}
	return names
}

// awaited reports whether some service depends on the one of that name with the condition service_completed_successfully.
func (m *maker) awaited(name string) bool {
	for _, s := range m.Services {
		if s.DependsOn[name].Condition == Ended {
			return true
		}
	}
	return false
}

// checkNetworks refuses each network that a service uses and whose driver is neither bridge nor overlay.
func (m *maker) checkNetworks() {
	for _, name := range m.NetworkNames() {
		used := false
		for _, s := range m.Services {
			_, has := s.Networks[name]
			used = used || has
		}
		if !used {
			continue
		}
		if driver := m.Networks[name].Driver; !slices.Contains([]string{"", "default", "bridge", "overlay"}, driver) {
			m.refuse([]string{"networks", name, "driver"},
				"not supported: the driver must be bridge or overlay, not %s", driver)
		}
	}
}

// JobName returns the name of the job for a service. Names of jobs have no capitals and dots, and the end of
// one that would be too long is replaced by a hash.
func JobName(project, service string) string {
	const longest = 63
	name := project + "-" + strings.ReplaceAll(strings.ToLower(service), ".", "-")
	if len(name) <= longest {
		return name
	}
	sum := sha256.Sum256([]byte(name))
	end := "-" + hex.EncodeToString(sum[:4])
	return name[:longest-len(end)] + end
}
