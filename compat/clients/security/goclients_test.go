package security

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/xdg-go/scram"

	"gregor/compat/internal/kdc"
)

// runEach does every job in a goroutine of its own.
func runEach(t *testing.T, jobs []job, do func(context.Context, job) error) map[string]string {
	ctx, results := bounded(t), map[string]string{}
	var mu sync.Mutex
	var wg sync.WaitGroup
	for _, j := range jobs {
		wg.Go(func() {
			result := succeeded
			if err := do(ctx, j); err != nil {
				result = err.Error()
			}
			mu.Lock()
			defer mu.Unlock()
			results[j.Topic] = result
		})
	}
	wg.Wait()
	return results
}

func (j job) pause() { time.Sleep(time.Duration(j.PauseMs) * time.Millisecond) }

func checkValue(n int, got []byte) error {
	if string(got) != value(n) {
		return fmt.Errorf("record %d has %d bytes: %.20q", n, len(got), got)
	}
	return nil
}

func runFranz(t *testing.T, jobs []job) map[string]string { return runEach(t, jobs, franzJob) }

func franzJob(ctx context.Context, j job) error {
	client, err := j.newClient(kgo.ConsumeTopics(j.Topic), kgo.DefaultProduceTopic(j.Topic), kgo.FetchMaxWait(200*time.Millisecond))
	if err != nil {
		return err
	}
	defer client.Close()
	if err := client.Ping(ctx); err != nil {
		return err
	}
	for n := range j.Records {
		if err := client.ProduceSync(ctx, kgo.StringRecord(value(n))).FirstErr(); err != nil {
			return err
		}
		j.pause()
	}
	for n := 0; n < j.Records; {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return err
		}
		for record := range fetches.RecordsAll() {
			if err := checkValue(n, record.Value); err != nil {
				return err
			}
			n++
		}
	}
	return nil
}

func saramaWithHandshake(version int16) func(*testing.T, []job) map[string]string {
	return func(t *testing.T, jobs []job) map[string]string {
		return runEach(t, jobs, func(ctx context.Context, j job) error {
			config, err := saramaConfig(j, version)
			if err != nil {
				return err
			}
			client, err := sarama.NewClient([]string{j.Addr}, config)
			if err != nil {
				return err
			}
			defer client.Close()
			if err := saramaProduce(client, j); err != nil {
				return err
			}
			return saramaConsume(ctx, client, j)
		})
	}
}

func saramaConfig(j job, handshake int16) (config *sarama.Config, err error) {
	config = sarama.NewConfig()
	config.Producer.Return.Successes, config.Producer.RequiredAcks = true, sarama.WaitForAll
	if handshake == sarama.SASLHandshakeV0 {
		config.Version, config.ApiVersionsRequest = sarama.V0_10_2_0, false
	}
	sasl := &config.Net.SASL
	sasl.Enable, sasl.Version, sasl.Mechanism = j.Mechanism != "", handshake, sarama.SASLMechanism(j.Mechanism)
	sasl.User, sasl.Password, sasl.TokenProvider = j.User, j.Password, fixedToken(j.Token)
	sasl.SCRAMClientGeneratorFunc = func() sarama.SCRAMClient {
		if j.Mechanism == scram256 {
			return &saramaSCRAM{hash: scram.SHA256}
		}
		return &saramaSCRAM{hash: scram.SHA512}
	}
	if j.Mechanism == gssapi {
		sasl.GSSAPI = sarama.GSSAPIConfig{
			AuthType: sarama.KRB5_KEYTAB_AUTH, KeyTabPath: j.kerberos.keytab, KerberosConfigPath: j.kerberos.kdc.Config,
			ServiceName: "kafka", Username: j.User, Realm: kdc.Realm,
		}
	}
	if j.usesTLS() {
		config.Net.TLS.Enable = true
		config.Net.TLS.Config, err = j.ca.clientTLS(j.Certificate)
	}
	return config, err
}

func saramaProduce(client sarama.Client, j job) error {
	producer, err := sarama.NewSyncProducerFromClient(client)
	if err != nil {
		return err
	}
	defer producer.Close()
	for n := range j.Records {
		message := &sarama.ProducerMessage{Topic: j.Topic, Value: sarama.StringEncoder(value(n))}
		if _, _, err := producer.SendMessage(message); err != nil {
			return err
		}
		j.pause()
	}
	return nil
}

func saramaConsume(ctx context.Context, client sarama.Client, j job) error {
	consumer, err := sarama.NewConsumerFromClient(client)
	if err != nil {
		return err
	}
	defer consumer.Close()
	partition, err := consumer.ConsumePartition(j.Topic, 0, sarama.OffsetOldest)
	if err != nil {
		return err
	}
	defer partition.Close()
	for n := range j.Records {
		select {
		case message := <-partition.Messages():
			if err := checkValue(n, message.Value); err != nil {
				return err
			}
		case <-ctx.Done():
			return fmt.Errorf("record %d: %w", n, ctx.Err())
		}
	}
	return nil
}

type fixedToken string

func (t fixedToken) Token() (*sarama.AccessToken, error) {
	return &sarama.AccessToken{Token: string(t)}, nil
}

// saramaSCRAM gives sarama, which has no SCRAM of its own, the library that its users take.
type saramaSCRAM struct {
	*scram.ClientConversation
	hash scram.HashGeneratorFcn
}

func (s *saramaSCRAM) Begin(user, password, authorizationID string) error {
	client, err := s.hash.NewClient(user, password, authorizationID)
	if err == nil {
		s.ClientConversation = client.NewConversation()
	}
	return err
}
