package metrics

// Families returns the families of a Node and of a Cluster.
func Families() (node, cluster []Family) { return nodeFamilies, clusterFamilies }
