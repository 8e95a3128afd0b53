// A member of a share group for tests/queues/clients.py. It prints the broker's guessed version, and then each delivery.
//
//	sharer BOOTSTRAP NAME
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
)

const deliveries = 7

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func verdict(record *kgo.Record) kgo.AckStatus {
	switch value := string(record.Value); {
	case value == "reject":
		return kgo.AckReject
	case value == "release", value == "release once" && record.DeliveryCount() == 1:
		return kgo.AckRelease
	}
	return kgo.AckAccept
}

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	client, err := kgo.NewClient(kgo.SeedBrokers(os.Args[1]), kgo.ShareGroup(os.Args[2]), kgo.ConsumeTopics(os.Args[2]),
		kgo.ShareMaxRecords(1), kgo.ShareMaxRecordsStrict(), kgo.FetchMaxWait(100*time.Millisecond),
		kgo.ShareAckCallback(func(_ *kgo.Client, results kgo.ShareAckResults) { check(results.Error()) }))
	check(err)
	defer client.Close()
	request := kmsg.NewPtrApiVersionsRequest()
	request.ClientSoftwareName, request.ClientSoftwareVersion = "sharer", "1"
	response, err := request.RequestWith(ctx, client)
	check(err)
	versions := kversion.FromApiVersionsResponse(response)
	// Its default list, and the APIs that only Kafka's brokers send in their newest versions.
	internal := kversion.SkipKeys(4, 5, 6, 7, 27, 56, 57, 58, 67, 71, 72, 24, 83, 84, 85, 86, 87)
	fmt.Printf("%s; without internal APIs: %s\n", versions.VersionGuess(), versions.VersionGuess(internal))
	for seen := 0; seen < deliveries; {
		fetches := client.PollFetches(ctx)
		check(fetches.Err())
		for _, record := range fetches.Records() {
			fmt.Printf("%s: %d\n", record.Value, record.DeliveryCount())
			for _, status := range []kgo.AckStatus{kgo.AckRenew, verdict(record)} {
				record.Ack(status)
				check(client.FlushAcks(ctx))
			}
			seen++
		}
	}
}
