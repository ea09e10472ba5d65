package connect

import (
	"cmp"
	"os"
	"slices"
	"strings"
)

func (p *pipeline) s3() []sink {
	s, out := p.settings, sink{kind: "s3"}
	out.keys.text("bucket", p.bucketIn(s, "s3.bucket.name"))
	out.keys.text("region", cmp.Or(p.identity(s, "s3.region", "region"), "us-west-2"))
	if endpoint := p.url(s, "store.url", "store-"); endpoint != "" {
		out.keys.text("endpoint", endpoint)
		if !s.flag("s3.path.style.access.enabled", true) {
			out.keys.text("addressingStyle", "virtual")
		}
	}
	out.keys.add(p.s3Credentials()...)
	out.keys.text("encryption", map[string]string{"AES256": "s3", "aws:kms": "kms"}[s.choice("s3.ssea.name", "", "AES256", "aws:kms")])
	out.keys.text("kmsKey", s.text("s3.sse.kms.key.id"))
	s.noteProxy("s3.proxy.url", s.raw("store.url"))
	return p.objects(out, "s3.compression.type")
}

// bucketIn accepts a reference to a configuration provider, because people often keep the name with the credentials.
func (p *pipeline) bucketIn(s settings, key string) string {
	if _, unresolved := s.resolve(key); unresolved != "" {
		return p.identity(s, key, "bucket")
	}
	return s.required(key)
}

// chainedProviders has the AWS SDK's providers whose sources are also in Forebay's chain of credentials.
var chainedProviders = []string{
	"DefaultAWSCredentialsProviderChain", "DefaultCredentialsProvider", "EnvironmentVariableCredentialsProvider", "ProfileCredentialsProvider",
	"WebIdentityTokenCredentialsProvider", "WebIdentityTokenFileCredentialsProvider", "ContainerCredentialsProvider",
	"EC2ContainerCredentialsProviderWrapper", "InstanceProfileCredentialsProvider",
}

// awsProvider returns the class of a credentials provider, or "" if Forebay finds the same credentials by itself.
func (s settings) awsProvider(key string) string {
	class := s.classIn(key, "com.amazonaws.auth.profile", "com.amazonaws.auth", "software.amazon.awssdk.auth.credentials")
	if !slices.Contains(chainedProviders, class) {
		return class
	}
	if !strings.HasPrefix(class, "Default") {
		s.notef("Forebay uses the first AWS credentials that it finds in the environment, a profile or the machine's role, whereas the connector used only %s.", class)
	}
	return ""
}

func (p *pipeline) s3Credentials() (keys entries) {
	s, provider := p.settings, p.under("s3.credentials.provider.")
	accessKey, secretKey := "aws.access.key.id", "aws.secret.access.key"
	switch class := provider.awsProvider("class"); class {
	case "":
	case "io.confluent.connect.s3.auth.AwsAssumeRoleCredentialsProvider":
		keys.text("roleARN", provider.required("sts.role.arn"))
		keys.text("externalId", p.secret(provider, "sts.role.external.id", "external-id"))
	case "io.aiven.kafka.connect.util.AivenAWSCredentialsProvider":
		accessKey, secretKey = provider.prefix+"access_key_id", provider.prefix+"secret_access_key"
	default:
		provider.refuse("class", "%s has no equivalent: give Forebay its credentials through the environment%s", class, provider.howToIgnore("class"))
	}
	keys.text("accessKey", p.secret(s, accessKey, "access-key"))
	keys.text("secretKey", p.secret(s, secretKey, "secret-key"))
	return keys
}

// noteProxy does not repeat the proxy's address, which can contain a password. A store is often named as its own proxy.
func (s settings) noteProxy(key, endpoint string) {
	if proxy := s.raw(key); proxy != "" && strings.TrimRight(proxy, "/") != strings.TrimRight(endpoint, "/") {
		s.notef("The connector connects through the proxy in %s. Set HTTPS_PROXY and HTTP_PROXY for Forebay, with the proxy's user and password if it has any, "+
			"and list the hosts that Forebay should reach directly in NO_PROXY.", s.prefix+key)
	}
}

func (p *pipeline) gcs() []sink {
	s, out := p.under("gcs."), sink{kind: "gcs"}
	out.keys.text("bucket", p.bucketIn(s, "bucket.name"))
	if content, unresolved := s.resolve("credentials.json"); unresolved != "" {
		s.notef("Set GOOGLE_APPLICATION_CREDENTIALS to a file with the content of gcs.credentials.json, because %s cannot be resolved here.", unresolved)
	} else if content != "" {
		out.keys.text("credentialsFile", p.storeFile("gcs.json", content))
	} else if file := s.text("credentials.path"); file != "" && !exists(file) {
		// The path is not repeated, because people also paste the key itself there.
		s.notef("Set GOOGLE_APPLICATION_CREDENTIALS to a copy of the file in gcs.credentials.path, because that file is not on this machine.")
	} else {
		out.keys.text("credentialsFile", file)
	}
	s.noteProxy("proxy.url", "")
	return p.objects(out, "gcs.compression.type")
}

func exists(file string) bool {
	_, err := os.Stat(file)
	return err == nil
}

func (p *pipeline) azure() []sink {
	s, out := p.under("azblob."), sink{kind: "azure"}
	out.keys.text("account", p.identity(s, "account.name", "account"))
	out.keys.text("container", cmp.Or(p.identity(s, "container.name", "container"), "default"))
	out.keys.text("endpoint", p.url(p.settings, "store.url", "store-"))
	if key := p.secret(s, "account.key", "account-key"); key != "" {
		out.keys.text("accountKey", key)
	} else {
		out.keys.text("sasToken", p.secret(s, "sas.token", "sas-token"))
	}
	s.noteProxy("proxy.url", "")
	return p.objects(out, "az.compression.type")
}
