package config

import "testing"

func TestAnEmptyAllowlistIsNotUnset(t *testing.T) {
	if urls := mustLoad(t, user{}).MirrorRegistryURLs; urls != nil {
		t.Errorf("the default is %q", urls)
	}
	for _, u := range []user{
		{args: []string{"--config", tempFile(t, registryURLsSetting+"=\n", 0o644)}}, {environ: []string{Variable(registryURLsSetting) + "="}},
	} {
		if urls := mustLoad(t, u).MirrorRegistryURLs; urls == nil || len(urls) > 0 {
			t.Errorf("%v gives %#v", u, urls)
		}
	}

	u := user{environ: []string{
		"RACK=a", "KAFKA_BROKER_RACK=${env:RACK}", "KAFKA_CONFIG_PROVIDERS=env",
		"KAFKA_CONFIG_PROVIDERS_ENV_CLASS=org.apache.kafka.common.config.provider.EnvVarConfigProvider",
	}}
	mustLoad(t, u)
	u.environ = append(u.environ, "KAFKA_CONFIG_PROVIDERS_ENV_PARAM_ALLOWLIST_PATTERN=")
	if _, err := u.load(t); err == nil {
		t.Error("a variable is read although the pattern is empty")
	}
}
