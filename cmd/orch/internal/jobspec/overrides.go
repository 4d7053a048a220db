package jobspec

import "maps"

// Overrides are the changes that a one-off command makes to the job of its service. Each has the syntax of its flag in orch run, and an
// empty one changes nothing.
type Overrides struct {
	Name, User, Workdir string
	Entrypoint          *string // "" runs the command alone
	Env, EnvFiles       []string
	ContainerLabels     []string
	Volumes             []string
	Publish, Ingress    []string
	CapAdd, CapDrop     []string
	Aliases             []string
}

// Flags returns the Flags that apply o, with the checks and warnings of orch run.
func (o Overrides) Flags(lookupEnv func(string) (string, bool)) *Flags {
	given := map[string]any{}
	for name, value := range map[string]string{"name": o.Name, "user": o.User, "workdir": o.Workdir} {
		if value != "" {
			given[name] = &value
		}
	}
	if o.Entrypoint != nil {
		given["entrypoint"] = o.Entrypoint
	}

	lists := map[string][]string{
		"env": o.Env, "env-file": o.EnvFiles, "container-label": o.ContainerLabels, "volume": o.Volumes,
		"publish": o.Publish, "ingress": o.Ingress, "cap-add": o.CapAdd, "cap-drop": o.CapDrop, "network-alias": o.Aliases,
	}
	for name, list := range lists {
		if values := filled(list); len(values) > 0 {
			given[name] = &values
		}
	}

	f := &Flags{LookupEnv: lookupEnv, Given: func(name string) bool { return given[name] != nil }}
	f.DefineAll()
	maps.Copy(f.values, given)
	return f
}
