package sharing

// This file decides which anonymous volumes are data, and for which of them a task waits if their node fails.

import (
	"path"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
)

// AwaitedPaths selects those of a task's anonymous volumes without which it must not start, by their paths. That is the volume of a known
// database server, or all data of a service with one replica that has no other, unless that is a one-time service.
func AwaitedPaths(spec api.Job, anonymous []string, isOneTime bool) []string {
	if spec.Type != api.ServiceJob {
		return nil
	}

	isSingle := spec.Replicas <= 1 && spec.Autoscale.Max <= 1
	waitsForAll := isSingle && !spec.Writes() && !isOneTime
	database := DatabasePath(spec, anonymous)

	return slices.DeleteFunc(slices.Clone(anonymous), func(target string) bool {
		if !IsAnonymousData(spec, target) {
			return true
		}
		isAwaited := target == database || waitsForAll && !isRedisCache(spec, target)
		return !isAwaited
	})
}

// IsAnonymousData reports whether a task's anonymous volume at that path is data.
func IsAnonymousData(spec api.Job, target string) bool {
	readOnly := slices.ContainsFunc(spec.Volumes, func(mount api.Volume) bool { return mount.Target == target && mount.ReadOnly })
	return spec.IsData(api.Storage{Path: target, Kind: api.StorageAnonymous, ReadOnly: readOnly})
}

// DataMounts is like [Written] for one task, but adds the data among the anonymous volumes of its container.
func DataMounts(spec *api.Job, slot int, anonymous []runtime.AnonymousMount) []api.Volume {
	mounts := Written(Task(spec, slot))
	for _, mount := range anonymous {
		if !mount.ReadOnly && IsAnonymousData(*spec, mount.Path) {
			mounts = append(mounts, api.Volume{Type: "volume", Source: mount.Volume, Target: mount.Path})
		}
	}
	return mounts
}

// ConvertiblePaths returns the targets of those data mounts in which a new image could make files unreadable for the previous version of
// a task. That version had the named anonymous volumes. Logs do not count.
func ConvertiblePaths(mounts []api.Volume, previous api.Job, previousAnonymous []string) (paths []string) {
	// The previous image has to read the data even if it never writes to it.
	previous.Volumes = slices.Clone(previous.Volumes)
	for i := range previous.Volumes {
		previous.Volumes[i].ReadOnly = false
	}

	for _, mount := range mounts {
		inBoth := slices.Contains(previousAnonymous, mount.Source) || previous.BothWrite(api.Job{Volumes: []api.Volume{mount}}) != ""
		if inBoth && !isWithin(mount.Target, runtime.LogDir) {
			paths = append(paths, mount.Target)
		}
	}
	return paths
}

var (
	redisImages    = []string{"redis", "redis-stack", "redis-stack-server", "valkey", "valkey-bundle"}
	redisPrograms  = []string{"redis-server", "valkey-server"}
	redisVariables = []string{"REDIS_ARGS", "VALKEY_EXTRA_FLAGS"} // the images append them to the command
)

// isRedisCache reports whether the path is the data directory of a Redis or Valkey that nobody has asked to persist. The images always
// declare that VOLUME, and Compose files leave it unnamed on purpose.
func isRedisCache(spec api.Job, target string) bool {
	words := slices.Concat(commandsOf(spec)...)
	for _, name := range redisVariables {
		words = append(words, strings.Fields(spec.Env[name])...)
	}

	isRedis := slices.Contains(redisImages, imageName(spec.Image)) || slices.ContainsFunc(words, isRedisProgram)
	return target == "/data" && isRedis && !asksRedisToPersist(words)
}

func isRedisProgram(word string) bool { return slices.Contains(redisPrograms, path.Base(word)) }

// asksRedisToPersist reports whether the words of a command turn on appendonly or save, or name a configuration file, which may do so.
func asksRedisToPersist(words []string) bool {
	for i, word := range words {
		value := "" // stays empty for --save "", since commandsOf drops empty words
		if i+1 < len(words) && !strings.HasPrefix(words[i+1], "--") {
			value = strings.Trim(words[i+1], `"'`)
		}

		takesFile := isRedisProgram(word) || word == "--include"
		switch option := strings.ToLower(word); {
		case strings.HasSuffix(word, ".conf"), takesFile && value != "":
			return true
		case option == "--save" && value != "":
			return true
		case option == "--appendonly" && !strings.EqualFold(value, "no"):
			return true
		}
	}
	return false
}
