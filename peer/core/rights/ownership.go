package rights

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
)

// A volume or secret belongs to the projects whose jobs use it. If no job uses it, its name prefix decides: shop_data belongs to shop. A
// prefix can be ambiguous, as shop_eu_data fits both shop and shop_eu, so the project that used the volume or secret is recorded too.

// checkSharedResources returns a Forbidden error if the job uses a network, network namespace, volume or secret without
// permission. A token may use those that its projects own or already use.
func (c *Cluster) checkSharedResources(token api.Token, version *api.Job) error {
	if owner := version.NetworkOf(); owner != "" {
		if err := c.checkJoinNamespace(token, owner); err != nil {
			return err
		}
	}
	for _, mount := range version.Volumes {
		if err := c.checkMount(token, mount); err != nil {
			return err
		}
	}
	for _, file := range version.Secrets {
		if err := c.checkReadSecret(token, file.Secret); err != nil {
			return err
		}
	}
	return c.checkNetworks(token, version)
}

// checkJoinNamespace returns a Forbidden error unless the token's projects own the named job, or already join its network
// namespace.
func (c *Cluster) checkJoinNamespace(token api.Token, ownerName string) error {
	joins := func(job *api.Job) bool { return job.NetworkOf() == ownerName }
	if c.usedBy(token, joins) {
		return nil
	}
	if owner := c.job(ownerName); owner != nil {
		return token.MayHave(*owner.current())
	}
	return c.checkJobName(token, ownerName)
}

// checkMount returns a Forbidden error unless the token may mount the volumes. Its projects must either own each volume,
// or already mount it with at least the same access.
func (c *Cluster) checkMount(token api.Token, mount api.Volume) error {
	isReadOnly := mount.ReadOnly || mount.OfCopy()
	for _, name := range c.volumeNamesOf(mount) {
		// Existing write access permits any mount. Existing read access permits only reading.
		if c.usedBy(token, writerOf(name)) {
			continue
		}
		if isReadOnly && c.usedBy(token, readerOf(name)) {
			continue
		}

		if err := c.CheckVolumeOwner(token, name); err != nil {
			return err
		}
	}
	return nil
}

// checkReadSecret returns a Forbidden error unless the token's projects own the secret, or their tasks already read it.
func (c *Cluster) checkReadSecret(token api.Token, name string) error {
	readsSecret := func(job *api.Job) bool { return job.UsesSecret(name) }
	if c.usedBy(token, readsSecret) {
		return nil
	}
	return c.CheckSecretOwner(token, name)
}

// CheckSecretOwner returns a Forbidden error unless the secret belongs exclusively to the token's projects.
func (c *Cluster) CheckSecretOwner(token api.Token, name string) error {
	needsSecret := func(job *api.Job) bool {
		return job.UsesSecret(name) || job.HasCertificate(name) || job.HasPasswords(name)
	}
	if err := c.checkUnshared(token, "secret "+name, needsSecret); err != nil {
		return err
	}

	// Only a use by tasks confers ownership. Tasks cannot read the certificate or passwords of a domain.
	readsSecret := func(job *api.Job) bool { return job.UsesSecret(name) }
	if c.usedBy(token, readsSecret) {
		return nil
	}
	return c.checkOwnedByName(token, "secret", name, c.Secrets[name])
}

// CheckVolumeOwner returns a Forbidden error unless the volume belongs exclusively to the token's projects.
func (c *Cluster) CheckVolumeOwner(token api.Token, name string) error {
	if err := c.checkUnshared(token, "volume "+name, readerOf(name)); err != nil {
		return err
	}
	if c.usedBy(token, writerOf(name)) {
		return nil
	}

	volume := c.Volumes[name] // zero if the volume does not exist
	if !c.isOwnAnonymousVolume(token, name) {
		if err := c.checkOwnedByName(token, "volume", name, volume.Project); err != nil {
			return err
		}
	}

	// A volume created outside orch is no longer foreign once a job of the project has used it.
	if volume.Project != "" {
		volume.Foreign = false
	}
	return volume.CheckHostAccess(token, name)
}

// isOwnAnonymousVolume reports whether the name is that of an anonymous volume in one of the token's projects. orch
// deploy names these volumes PROJECT-SERVICE_NAME, as in shop-web_cache.
func (c *Cluster) isOwnAnonymousVolume(token api.Token, name string) bool {
	project := c.projectOfVolume(token, name)
	if !slices.Contains(token.Projects, project) {
		return false
	}
	rest, hasPrefix := strings.CutPrefix(name, project+"-")
	return hasPrefix && strings.Contains(rest, resourceSeparator)
}

// projectOfVolume returns the project of the named volume, or "". For an existing volume only the recorded project
// counts, because shop-web_cache could also belong to a project shop-web.
func (c *Cluster) projectOfVolume(token api.Token, name string) string {
	if volume, exists := c.Volumes[name]; exists {
		return volume.Project
	}
	return c.projectByPrefix(token, name, anySeparator)
}

// CheckHostAccess returns a Forbidden error if the volume exposes host files or was created outside orch, unless the token allows host mounts.
func (v Volume) CheckHostAccess(token api.Token, name string) error {
	if slices.Contains(token.Allow, api.AllowHostMounts) {
		return nil
	}

	const hint = "choose another volume name, or ask an admin to run the job or to create a token with --allow " + api.AllowHostMounts
	neededRights := api.Access{Volumes: v.Definitions}.Needs()
	if slices.Contains(neededRights, api.AllowHostMounts) {
		return api.Errorf(api.Forbidden, "volume %s exposes host files, but token %s does not allow %s",
			name, token.Name, api.AllowHostMounts).WithHint(hint)
	}
	if v.Foreign {
		return api.Errorf(api.Forbidden, "volume %s was created outside orch, and token %s does not allow %s",
			name, token.Name, api.AllowHostMounts).WithHint(hint)
	}
	return nil
}

// checkShareAccess returns a Forbidden error if the volume is on a network share, unless the token allows those.
func (v Volume) checkShareAccess(token api.Token, name string) error {
	isShare := slices.Contains(api.Access{Volumes: v.Definitions}.Needs(), api.NoNetworkVolumes)
	if !isShare || slices.Contains(token.Allow, api.AllowNetworkVolumes) {
		return nil
	}
	return api.Errorf(api.Forbidden, "volume %s is on a network share, but token %s does not allow %s",
		name, token.Name, api.AllowNetworkVolumes).
		WithHint("an admin can run the job, or create a token with --allow " + api.AllowNetworkVolumes)
}

// checkHostExposure returns a Forbidden error if one of the job's named volumes exposes host files or a share, and the token does not
// allow that.
//
// Checking the job's own mount options is not enough. An engine mounts an existing volume as it is, and another job may create the volume
// first, so all known definitions of the volume are checked.
func (c *Cluster) checkHostExposure(token api.Token, version *api.Job) error {
	for _, mount := range version.Volumes {
		for _, name := range c.volumeNamesOf(mount) {
			volume := Volume{Definitions: c.definitionsOf(name)}
			if err := cmp.Or(volume.CheckHostAccess(token, name), volume.checkShareAccess(token, name)); err != nil {
				return err
			}
		}
	}
	return nil
}

// definitionsOf returns the drivers and options that the named volume has on any engine or in any job version.
func (c *Cluster) definitionsOf(name string) []api.Volume {
	definitions := slices.Clone(c.Volumes[name].Definitions)
	for _, version := range c.versions() {
		for _, mount := range version.Volumes {
			isDefinition := len(mount.Options) > 0 || mount.Driver != ""
			if isDefinition && refersTo(mount, name) {
				definitions = append(definitions, mount)
			}
		}
	}
	return definitions
}

// usedBy reports whether the predicate is true for the current version of any job in the token's projects.
func (c *Cluster) usedBy(token api.Token, predicate func(*api.Job) bool) bool {
	for _, job := range c.Jobs {
		isOwn := !job.Gone && token.Has(*job.current())
		if isOwn && predicate(job.current()) {
			return true
		}
	}
	return false
}

// checkUnshared returns a Forbidden error if any version of a job outside the token's projects uses a volume or secret, as reported by the
// callback. The subject names the volume or secret in the message.
func (c *Cluster) checkUnshared(token api.Token, subject string, uses func(*api.Job) bool) error {
	for j, version := range c.versions() {
		if uses(version) && !token.Has(*j.current()) {
			return api.Errorf(api.Forbidden, "job %s uses %s, but token %s is limited to %s",
				version.Name, subject, token.Name, projects(token)).
				WithHint("choose another name, or ask an admin to make this change")
		}
	}
	return nil
}

// checkOwnedByName returns a Forbidden error unless a volume or secret belongs to the token's projects. Its name must
// begin with one of them, as in "shop_data". Its owner, which is recordedProject or else follows from the name, must be
// one of them too.
func (c *Cluster) checkOwnedByName(token api.Token, kind, name, recordedProject string) error {
	hasOwnPrefix := token.Names(name)
	if !hasOwnPrefix {
		return token.NotNamed(kind + " " + name)
	}

	owner := recordedProject
	if owner == "" {
		owner = c.projectByPrefix(token, name, resourceSeparator)
	}
	if !slices.Contains(token.Projects, owner) {
		return api.Errorf(api.Forbidden, "%s %s belongs to project %s, but token %s is limited to %s",
			kind, name, owner, token.Name, projects(token)).
			WithHint("choose another name, or ask an admin to make this change")
	}
	return nil
}

// These characters may follow the project in a name.
const (
	resourceSeparator = "_" // volumes, secrets and networks, as in shop_data
	jobSeparator      = "-" // jobs, as in shop-web
	anySeparator      = jobSeparator + resourceSeparator
)

// projectByPrefix returns the project whose name begins the given name, such as "shop" for "shop_data", or "". One of the
// separator characters must follow the project's name. The longest match wins.
func (c *Cluster) projectByPrefix(token api.Token, name, separators string) string {
	known := slices.Concat(c.Projects, token.Projects)
	for _, job := range c.Jobs {
		known = append(known, projectOf(job.current()))
	}

	longest := ""
	for _, project := range known {
		if len(project) > len(longest) && hasProjectPrefix(name, project, separators) {
			longest = project
		}
	}
	return longest
}

// hasProjectPrefix reports whether the name starts with the project, followed by one of the separator characters.
func hasProjectPrefix(name, project, separators string) bool {
	rest, ok := strings.CutPrefix(name, project)
	if !ok || rest == "" {
		return false
	}
	return strings.Contains(separators, rest[:1])
}

// volumeNamesOf returns the names of the volumes that a mount can refer to.
func (c *Cluster) volumeNamesOf(mount api.Volume) []string {
	if !mount.Named() && !mount.OfCopy() {
		return nil
	}
	firstTaskMount := mount.For(0)
	isPerTask := firstTaskMount.Source != mount.Source
	if !isPerTask {
		return []string{mount.Source}
	}

	// Each task has its own volume. Take those of the first tasks, and every known name that matches.
	candidates := append(c.knownVolumeNames(), firstSlotNames(mount)...)
	slices.Sort(candidates)

	var names []string
	for _, name := range slices.Compact(candidates) {
		if refersTo(mount, name) {
			names = append(names, name)
		}
	}
	return names
}

// knownVolumeNames returns the names of the volumes that exist or that a job mounts. Names may repeat.
func (c *Cluster) knownVolumeNames() []string {
	names := slices.Collect(maps.Keys(c.Volumes))
	for _, version := range c.versions() {
		for _, mount := range version.Volumes {
			names = append(names, firstSlotNames(mount)...)
		}
	}
	return names
}

// firstSlotNames returns the names of the mount's volumes in the first two slots.
func firstSlotNames(mount api.Volume) []string {
	return []string{mount.For(0).Source, mount.For(1).Source}
}

// readerOf returns a predicate that matches the jobs that can read the named volume.
func readerOf(volume string) func(*api.Job) bool {
	return func(job *api.Job) bool { return reads(job, volume) }
}

// writerOf returns a predicate that matches the jobs that can write to the named volume.
func writerOf(volume string) func(*api.Job) bool {
	return func(job *api.Job) bool { return writes(job, volume) }
}

// refersTo reports whether the mount gives any task access to the named volume or to a copy of it.
func refersTo(v api.Volume, name string) bool { return reads(&api.Job{Volumes: []api.Volume{v}}, name) }

func reads(j *api.Job, volume string) bool { return j.Mounts(volume) || j.ReadsCopy(volume) }

func writes(j *api.Job, volume string) bool {
	return slices.ContainsFunc(j.Volumes, func(v api.Volume) bool { return v.Named() && !v.ReadOnly && refersTo(v, volume) })
}

func projectOf(j *api.Job) string { return cmp.Or(j.Project(), api.DefaultProject) }

func projects(token api.Token) string { return strings.Join(token.Projects, ", ") }
