package kafkaauth

import (
	"cmp"
	"context"
	"errors"
	"os/exec"
	"time"

	"github.com/aws/aws-msk-iam-sasl-signer-go/signer"
	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/credentials/processcreds"
	"github.com/aws/aws-sdk-go-v2/credentials/stscreds"
	"github.com/aws/aws-sdk-go-v2/service/sts"

	"forebay/internal/base/setting"
)

// roleSession names the session of an assumed role. It is part of the principal, and a broker
// refuses a connection whose principal changes when it logs in again.
const roleSession = "forebay"

// signForMSK makes a token with AWS's signer library. It has not been tested against a real MSK.
func signForMSK(ctx context.Context, a *setting.AWS) (token, error) {
	provider, err := AWSCredentials(ctx, a)
	if err != nil {
		return token{}, err
	}
	text, expires, err := signer.GenerateAuthTokenFromCredentialsProvider(ctx, a.Region, provider)
	return token{text, time.UnixMilli(expires)}, err
}

// AWSCredentials finds the credentials that a table names.
func AWSCredentials(ctx context.Context, a *setting.AWS) (aws.CredentialsProvider, error) {
	options := []func(*config.LoadOptions) error{
		config.WithRegion(a.Region), config.WithSharedConfigProfile(a.Profile),
		config.WithWebIdentityRoleCredentialOptions(func(o *stscreds.WebIdentityRoleOptions) {
			o.RoleSessionName = cmp.Or(o.RoleSessionName, roleSession)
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
		return Discreet(found.Credentials), err
	}
	return Discreet(stscreds.NewAssumeRoleProvider(sts.NewFromConfig(found), a.RoleARN, nameSession)), nil
}

// Discreet keeps the output of a profile's credential_process out of a provider's errors.
func Discreet(provider aws.CredentialsProvider) aws.CredentialsProvider {
	return aws.CredentialsProviderFunc(func(ctx context.Context) (aws.Credentials, error) {
		keys, err := provider.Retrieve(ctx)
		if errors.As(err, new(*processcreds.ProviderError)) && !errors.As(err, new(*exec.ExitError)) {
			// The SDK may quote the output, with the secret key.
			return keys, errors.New("the profile's credential_process gives no credentials: " +
				"it must print only JSON, with Version 1, AccessKeyId and SecretAccessKey")
		}
		return keys, err
	})
}

func nameSession(o *stscreds.AssumeRoleOptions) {
	o.RoleSessionName = cmp.Or(o.RoleSessionName, roleSession)
}
