package core

// This file provides the secrets of a task that is starting.

import (
	"errors"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// decryptSecrets returns the decrypted secret files for the starting task.
func (f *taskFlow) decryptSecrets() ([]runtime.SecretFile, error) {
	if len(f.secrets) == 0 {
		return nil, nil
	}

	values, err := f.awaitSecrets()
	if err != nil {
		return nil, err
	}
	for i, value := range values {
		if value.Sealed == nil {
			name := f.secrets[i].Secret
			return nil, errors.New("secret " + name + " does not exist, or no longer has the version that the job requires")
		}
	}

	unseal := &effect.Unseal{Files: f.secrets, Sealed: values}
	err = f.Do(unseal)
	return unseal.Opened, err
}

// awaitSecrets returns the encrypted values of the task's secrets, waiting up to secretWait for records that have not
// arrived yet. If a version is still missing then, the job has missed a change and gets the current value.
func (f *taskFlow) awaitSecrets() ([]record.SealedValue, error) {
	deadline := f.Now.Add(secretWait)
	for {
		values, complete := f.tasks.table.SecretsOf(f.job, f.secrets)
		if complete || deadlineReached(deadline, f.Now) {
			return values, nil
		}

		if err := f.Do(effect.Pause{For: secretPause}); err != nil {
			return nil, err
		}
	}
}

// secretFiles returns the secret files of the current attempt at the slot.
func (t *Tasks) secretFiles(key record.SlotKey) []api.SecretFile {
	return t.index.Job(key.Job).SpecOfTask(t.index.Slot(key)).Secrets
}
