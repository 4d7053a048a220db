package compose

import "slices"

// crowded are the domains in which almost every word is a host that programs may need. Hundreds of common words, such as blog
// and shop, are domains too, but nobody misses db.shop.
var crowded = []string{"com", "io", "net", "org"}

// Hidden returns a name of the internet that means a service of p to all containers of the cluster, such as
// redis.io for the service redis of the project io. It returns "" if no program is likely to need such a name.
func (p Plan) Hidden() string {
	if !slices.Contains(crowded, p.Project) || len(p.Services) == 0 {
		return ""
	}
	return p.Services[0].Name + "." + p.Project
}
