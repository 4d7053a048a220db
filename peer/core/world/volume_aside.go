package world

import "time"

func AsideName(volume, node string, at time.Time) string {
	const most = 50 // bytes of each of the two names, so that there is room for both
	return volume[:min(len(volume), most)] + "." + node[:min(len(node), most)] + "-" + at.UTC().Format("20060102-150405")
}
