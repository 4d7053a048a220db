package api

// SecretOptions holds the options for [SecretStore.SetSecret].
type SecretOptions struct {
	// CreateOnly makes the write fail with SecretExists if the secret has a different value, unless it is the certificate of a domain.
	CreateOnly bool
}

// WrittenSecret is the result of storing the value of a secret.
type WrittenSecret struct {
	Secret
	Restarts []string `json:"restarts,omitempty"` // the jobs whose tasks are replaced because of the new value
}

// CheckSecretWrite is like [CheckSecret], but also refuses an empty value, which usually comes from a failed command or an unset
// variable. Only the files that a deploy uploads may be empty.
func CheckSecretWrite(name string, value []byte) error {
	if err := CheckSecret(name, value); err != nil {
		return err
	}
	if len(value) == 0 {
		return Errorf(Invalid, "secret %s was not stored: the value is empty", name).WithHint("check the file or command that supplies the value")
	}
	return nil
}
