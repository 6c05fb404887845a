package source

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"strings"

	"github.com/twmb/franz-go/pkg/sasl/aws"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/platform/bounded"
	"github.com/chronik/chronik/internal/platform/fips"
	"github.com/chronik/chronik/internal/security/sasl/jaas"
)

const (
	protocol     = "security.protocol"
	mechanism    = "sasl.mechanism"
	iamMechanism = "AWS_MSK_IAM"
	// The keys have the same names in a login as in AWS's credentials file.
	accessKey    = "aws_access_key_id"
	secretKey    = "aws_secret_access_key"
	sessionToken = "aws_session_token"

	credentialsBytesMax = 1 << 20
)

// usesIAM reports whether client settings select AWS MSK's IAM authentication. Settings for IAM over OAUTHBEARER count
// too, since MSK offers both mechanisms on the same port.
func usesIAM(values map[string]string) bool {
	return strings.EqualFold(strings.TrimSpace(values[mechanism]), iamMechanism) ||
		strings.Contains(values["sasl.login.callback.handler.class"], "IAMOAuthBearerLoginCallbackHandler")
}

// withoutIAM returns a copy of the settings for a TLS connection without the IAM mechanism and keys. It requires
// SASL_SSL, because an IAM signature that is sent in plaintext could be replayed.
func withoutIAM(values map[string]string) (map[string]string, error) {
	if !strings.EqualFold(strings.TrimSpace(values[protocol]), "SASL_SSL") {
		return nil, fmt.Errorf("%s needs %s=SASL_SSL", iamMechanism, protocol)
	}
	rest := maps.Clone(values)
	rest[protocol] = "SSL"
	for _, name := range []string{mechanism, accessKey, secretKey, sessionToken} {
		delete(rest, name)
	}
	return rest, nil
}

// inlineIAM turns client settings for IAM into a login that contains the AWS keys, and refers to no file.
func inlineIAM(values map[string]string, getenv func(string) string) (mirrorjob.Login, error) {
	rest, err := withoutIAM(values)
	if err != nil {
		return nil, err
	}
	login, err := client.Inline(rest)
	if err != nil {
		return nil, err
	}
	var module jaas.Module
	if line := strings.TrimSpace(values["sasl.jaas.config"]); line != "" {
		if module, err = jaas.Parse(line); err != nil {
			return nil, fmt.Errorf("sasl.jaas.config: %w", err)
		}
	}
	if module.Options["awsRoleArn"] != "" {
		return nil, errors.New("a mirror cannot assume an IAM role: remove awsRoleArn, and use the keys of a user that may read the source")
	}
	keys, err := findKeys(module.Options["awsProfileName"], getenv)
	if err != nil {
		return nil, err
	}
	login[protocol] = "SASL_SSL"
	login[mechanism] = iamMechanism
	login[accessKey] = keys[accessKey]
	login[secretKey] = keys[secretKey]
	login[sessionToken] = keys[sessionToken]
	return login, nil
}

// findKeys returns the AWS keys of profile in the credentials file. If profile is empty, it tries the environment
// variables, and then the profile AWS_PROFILE or "default".
func findKeys(profile string, getenv func(string) string) (map[string]string, error) {
	keys := map[string]string{}
	for _, name := range []string{accessKey, secretKey, sessionToken} {
		keys[name] = getenv(strings.ToUpper(name))
	}
	if profile == "" && keys[accessKey] != "" && keys[secretKey] != "" {
		return keys, nil
	}
	profile = cmp.Or(profile, getenv("AWS_PROFILE"), "default")
	path := cmp.Or(getenv("AWS_SHARED_CREDENTIALS_FILE"),
		filepath.Join(cmp.Or(getenv("HOME"), getenv("USERPROFILE")), ".aws", "credentials"))
	text, err := bounded.ReadFile(path, credentialsBytesMax)
	if keys = iniSection(string(text), profile); err == nil && keys[accessKey] != "" && keys[secretKey] != "" {
		return keys, nil
	}
	return nil, fmt.Errorf("%s needs keys: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or write them into the profile %q of %s (%w)",
		iamMechanism, profile, path, cmp.Or(err, errors.New("it has none")))
}

// iniSection returns the values in one section of an INI file.
func iniSection(text, wanted string) map[string]string {
	values := map[string]string{}
	inside := false
	for line := range strings.Lines(text) {
		if header, ok := strings.CutPrefix(strings.TrimSpace(line), "["); ok {
			name, _, _ := strings.Cut(header, "]")
			inside = strings.TrimSpace(name) == wanted
		} else if name, value, ok := strings.Cut(line, "="); ok && inside {
			values[strings.ToLower(strings.TrimSpace(name))] = strings.TrimSpace(value)
		}
	}
	return values
}

// iamOptions returns the client options for a login that inlineIAM has made.
func iamOptions(login mirrorjob.Login) (client.Options, error) {
	rest, err := withoutIAM(login)
	if err != nil {
		return client.Options{}, err
	}
	if login[accessKey] == "" || login[secretKey] == "" {
		return client.Options{}, fmt.Errorf("%s needs %s and %s", iamMechanism, accessKey, secretKey)
	}
	if err := fips.CheckSize("a secret key", len(login[secretKey]), fips.KeyBytesMin-len("AWS4")); err != nil { // it signs with that prefix
		return client.Options{}, fmt.Errorf("%s: %w", iamMechanism, err)
	}
	o, err := client.InlinedOptions(rest)
	keys := aws.Auth{
		AccessKey: login[accessKey], SecretKey: login[secretKey], SessionToken: login[sessionToken], UserAgent: ClientID,
	}
	o.SASL = keys.AsManagedStreamingIAMMechanism()
	return o, err
}
