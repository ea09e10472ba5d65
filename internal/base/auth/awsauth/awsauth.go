// Package awsauth resolves AWS credentials through the AWS SDK's credential chain. It is used for
// MSK authentication, SigV4 request signing and S3.
package awsauth

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/credentials/processcreds"
	"github.com/aws/aws-sdk-go-v2/credentials/stscreds"
	"github.com/aws/aws-sdk-go-v2/service/sts"

	"forebay/internal/base/setting"
)

// RoleSession names the session of an assumed role. It is part of the principal, and a broker
// refuses a connection whose principal changes when it logs in again.
const RoleSession = "forebay"

// ErrConfig means that the SDK's files or variables are wrong, so nobody was asked.
var ErrConfig = errors.New("cannot load the AWS SDK configuration")

// Credentials returns the keys that a table names. It builds the chain anew, so that changed files
// count. stsOptions apply to the request for a.RoleARN.
func Credentials(ctx context.Context, a *setting.AWS, stsOptions ...func(*sts.Options)) (aws.Credentials, error) {
	provider, err := newProvider(ctx, a, stsOptions)
	if err != nil {
		return aws.Credentials{}, fmt.Errorf("%w: %w", ErrConfig, err)
	}
	keys, err := provider.Retrieve(ctx)
	if !keys.CanExpire {
		keys.Expires = time.Time{}
	}
	return keys, redactProcessOutput(err)
}

func newProvider(ctx context.Context, a *setting.AWS, stsOptions []func(*sts.Options)) (aws.CredentialsProvider, error) {
	options := []func(*config.LoadOptions) error{
		config.WithRegion(a.Region), config.WithDefaultRegion("us-east-1"), config.WithSharedConfigProfile(a.Profile),
		config.WithWebIdentityRoleCredentialOptions(func(o *stscreds.WebIdentityRoleOptions) {
			o.RoleSessionName = cmp.Or(o.RoleSessionName, RoleSession)
		}),
		config.WithAssumeRoleCredentialOptions(nameSession),
	}
	if a.AccessKey != "" {
		keys := credentials.NewStaticCredentialsProvider(a.AccessKey, string(a.SecretKey), string(a.SessionToken))
		if a.RoleARN == "" {
			return keys, nil
		}
		options = append(options, config.WithCredentialsProvider(keys))
	}
	found, err := config.LoadDefaultConfig(ctx, options...)
	if err != nil || a.RoleARN == "" {
		return found.Credentials, err
	}
	return stscreds.NewAssumeRoleProvider(sts.NewFromConfig(found, stsOptions...), a.RoleARN, func(o *stscreds.AssumeRoleOptions) {
		o.RoleSessionName = RoleSession
		if a.ExternalID != "" {
			o.ExternalID = new(string(a.ExternalID))
		}
	}), nil
}

// redactProcessOutput replaces an error in which the SDK may quote the output of a profile's
// credential_process, with the secret key.
func redactProcessOutput(err error) error {
	if errors.As(err, new(*processcreds.ProviderError)) && !errors.As(err, new(*exec.ExitError)) {
		return errors.New("the AWS profile's credential_process did not return valid credentials: " +
			"it must print only JSON, with the fields Version (set to 1), AccessKeyId and SecretAccessKey")
	}
	return err
}

func nameSession(o *stscreds.AssumeRoleOptions) {
	o.RoleSessionName = cmp.Or(o.RoleSessionName, RoleSession)
}
