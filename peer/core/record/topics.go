package record

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
)

// JobTopic selects a job with its tasks and earlier runs. Its name usually makes the job's coordinator the first arbiter, which
// hears of the job's changes first anyway.
func JobTopic(name string) gossip.Topic {
	prefixes := []string{SlotPrefix + name + "/", CountPrefix + name + "/"}
	return gossip.Topic{Name: name, Keys: []string{JobKey(name), RunsPrefix + name}, Prefixes: prefixes}
}

// SecretTopic selects a secret, and the values that a project has deployed for it. The project may be "".
func SecretTopic(name, project string) gossip.Topic {
	topic := gossip.Topic{Name: SecretKey(name), Keys: []string{SecretKey(name)}}
	if project != "" {
		topic.Prefixes = []string{DeployedKey{Project: project, Secret: name}.TableKey()}
	}
	return topic
}

// ProjectTopic selects the lock and the releases of a project.
func ProjectTopic(name string) gossip.Topic {
	lock, key := ProjectLockPrefix+name, ProjectKey{Project: name}
	return gossip.Topic{Name: lock, Keys: []string{lock}, Prefixes: []string{key.under(ProjectReleasePrefix), key.under(ReleasedJobPrefix)}}
}

// TokensTopic selects all API tokens, because a token's value does not reveal its name.
func TokensTopic() gossip.Topic {
	return gossip.Topic{Name: TokenPrefix, Prefixes: []string{TokenPrefix}}
}

// TopicsUsedBy returns the topics that a write of the spec reads besides the job's own. The spec may be nil.
func TopicsUsedBy(spec *api.Job) (topics []gossip.Topic) {
	if spec == nil {
		return nil
	}

	var secrets []string
	for _, file := range spec.Secrets {
		secrets = append(secrets, file.Secret)
	}
	for _, domain := range spec.Domains {
		secrets = append(secrets, domain.Auth, domain.Cert)
	}
	secrets = slices.DeleteFunc(secrets, func(name string) bool { return name == "" })
	slices.Sort(secrets)
	for _, name := range slices.Compact(secrets) {
		topics = append(topics, SecretTopic(name, spec.Project()))
	}

	if owner := spec.NetworkOf(); owner != "" && owner != spec.Name {
		topics = append(topics, JobTopic(owner))
	}
	return topics
}
