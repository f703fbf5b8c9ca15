package graph_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
)

// The server gives an eighth of its memory to the large answers that clients have not read yet.
const (
	copiesInLargeAnswer     = 30 // of an entry of 28 kB
	memoryForOneLargeAnswer = 8 * mebibyte
)

// While a client that has stopped reading holds the memory for large answers, another large answer waits, and a small
// one passes. The server disconnects the stalled client, and then sends the waiting answer.
func TestLargeAnswer_WaitsUntilAStalledClientIsDisconnected(t *testing.T) {
	for _, test := range operationsForCopiesOfEntry(copiesInLargeAnswer) {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				server := newServerWithLargeEntry(t, memoryForOneLargeAnswer)
				server.sendWithoutReading(t, test.protocol, test.query) // this client never reads

				secondClient := server.sendWithoutReading(t, test.protocol, test.query)
				wantAnswerMemory(t, server, answerMemory{InUse: true, WaitingAnswers: 1})
				smallAnswer := server.sendAndRead(t, overHTTP, queryForCopiesOfEntry(1))
				wantCopiesOfEntry(t, smallAnswer, 1)

				for server.Stats().Stalled == 0 { // until the server has disconnected the first client
					time.Sleep(time.Second)
				}
				wantCopiesOfEntry(t, readAnswer(t, secondClient), copiesInLargeAnswer)

				time.Sleep(time.Minute)
				wantAnswerMemory(t, server, answerMemory{InUse: false, WaitingAnswers: 0})
			})
		})
	}
}

// A client that reads slowly may hold the memory for large answers for a minute. Another large answer waits for 30
// seconds, and then fails with an error that says whether its operation has had an effect.
func TestLargeAnswer_FailsAfterWaitingForASlowClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := newServerWithLargeEntry(t, memoryForOneLargeAnswer)
		for _, test := range operationsForCopiesOfEntry(copiesInLargeAnswer) {
			t.Log(test.name)
			slowAnswer := server.sendWithoutReading(t, test.protocol, test.query).beginAnswer(t)
			waitingClient := server.sendWithoutReading(t, test.protocol, test.query)

			readSlowly(slowAnswer, 31*time.Second)

			wantError := "this one was not processed"
			if test.isMutation {
				wantError = "the mutation was executed"
			}
			wantContainsOnce(t, readAnswer(t, waitingClient), wantError)
			wantAnswerMemory(t, server, answerMemory{InUse: true, WaitingAnswers: 0})

			// After a minute in all, the server disconnects the slow client.
			readSlowly(slowAnswer, 30*time.Second)
			wantAnswerMemory(t, server, answerMemory{InUse: false, WaitingAnswers: 0})
		}
	})
}

// An answer that needs more than a quarter of the server's memory is refused. One just below that limit is sent,
// although it exceeds the eighth that large answers share.
func TestLargeAnswer_IsRefusedIfTheMemoryCannotHoldIt(t *testing.T) {
	const (
		memory        = 3 * mebibyte // a quarter is 786 kB
		tooManyCopies = 30           // 840 kB
		fittingCopies = 25           // 700 kB
	)
	synctest.Test(t, func(t *testing.T) {
		server := newServerWithLargeEntry(t, memory)
		for _, test := range operationsForCopiesOfEntry(tooManyCopies) {
			t.Log(test.name)

			refused := server.sendAndRead(t, test.protocol, test.query)
			fitting := server.sendAndRead(t, overHTTP, queryForCopiesOfEntry(fittingCopies))

			wantContainsOnce(t, refused, `"code":"LIMIT","limit":"answer"`)
			wantCopiesOfEntry(t, fitting, fittingCopies)
			wantAnswerMemory(t, server, answerMemory{InUse: false, WaitingAnswers: 0})
		}
	})
}

// Answers of ordinary size and the answers to agents have their own shares of the memory. They do not wait when large
// answers have used up theirs.
func TestLargeAnswer_DelaysNeitherAgentsNorOrdinaryAnswers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const copiesInOrdinaryAnswer, mostClients = 4, 20
		server := newServerWithLargeEntry(t, 64*mebibyte)
		// Clients ask for large answers and do not read them, until one answer has to wait.
		for server.Stats().WaitingAnswers == 0 && server.Stats().Operations < mostClients {
			server.sendWithoutReading(t, overHTTP, queryForCopiesOfEntry(copiesInLargeAnswer))
		}

		ordinaryClient := server.sendWithoutReading(t, overHTTP, queryForCopiesOfEntry(copiesInOrdinaryAnswer))
		server.caller = model.Principal{Name: "agent", Role: model.NodeAgent}
		largeQueryOfAgent := `{ __schema { types { ` + repeatWithAliases("description", 30) + `} } }`
		agent := server.sendWithoutReading(t, overHTTP, largeQueryOfAgent)

		wantAnswerMemory(t, server, answerMemory{InUse: true, WaitingAnswers: 1}) // no further answer waits
		wantCopiesOfEntry(t, readAnswer(t, ordinaryClient), copiesInOrdinaryAnswer)
		if answer := readAnswer(t, agent); len(answer) < mebibyte/2 {
			t.Errorf("the agent got %d bytes, want a large answer: %.300s", len(answer), answer)
		}
	})
}

// A shortcut answers a repeated lookup in the feed without gqlgen. Its answer holds memory like any other until the
// client has read it. A lookup whose answer has become too large for the shortcut goes to gqlgen again.
func TestLargeAnswer_OfAShortcutHoldsMemoryToo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const copies = 10
		server := newServerWithLargeEntry(t, 64*mebibyte)
		lookUp := queryForCopiesOfEntry(copies)
		server.mustExecute(t, lookUp) // only repetitions take the shortcut

		for _, protocol := range []protocol{overHTTP, overWebSocket} {
			client := server.sendWithoutReading(t, protocol, lookUp)
			wantAnswerMemory(t, server, answerMemory{InUse: true})
			wantCopiesOfEntry(t, readAnswer(t, client), copies)
			wantAnswerMemory(t, server, answerMemory{InUse: false})
		}
		wantEqual(t, "lookups that took the shortcut", 2, server.Stats().Shortcuts)

		// With six entries, the answer is too large for the shortcut.
		const entries = 6
		for port := firstPort + 1; port < firstPort+entries; port++ {
			server.mustExecute(t, mutationOfLargeEntry(port, "port"))
		}
		wantCopiesOfEntry(t, server.sendAndRead(t, overHTTP, lookUp), entries*copies)
		wantEqual(t, "lookups that took the shortcut, afterwards", 2, server.Stats().Shortcuts)
	})
}

// While a large event waits for memory, other operations on the same WebSocket get their answers. Later events of its
// own subscription do not overtake it.
func TestLargeAnswer_AWaitingEventBlocksNoSocketAndKeepsItsPlace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := newServerWithLargeEntry(t, memoryForOneLargeAnswer)
		holderOfMemory := server.sendWithoutReading(t, overHTTP, queryForCopiesOfEntry(copiesInLargeAnswer))
		socket := server.openWebSocket(t)
		socket.sendOperation(t, "large", subscriptionForCopiesOfEntry(copiesInLargeAnswer)) // its first event must wait

		socket.sendOperation(t, "small", `{ __typename }`)
		wantContainsOnce(t, readAnswer(t, socket), `"__typename":"Query"`)
		wantContainsOnce(t, readAnswer(t, socket), `"type":"complete"`)

		// The first client frees the memory by reading. The large event then arrives before the small one that follows
		// it.
		wantCopiesOfEntry(t, readAnswer(t, holderOfMemory), copiesInLargeAnswer)
		wantCopiesOfEntry(t, readAnswer(t, socket), copiesInLargeAnswer)
		wantContainsOnce(t, readAnswer(t, socket), `"type":"SYNCED"`)
	})
}

// gqlgen needs memory for each object in an answer. So an answer with many objects counts as large although its text is
// short: it waits for memory, and is refused beyond the limit.
func TestLargeAnswer_CountsItsObjects(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const manyObjects = `types { fields { d: isDeprecated } }` // one for each field in the schema
		server := newServerWithLargeEntry(t, 32*mebibyte)
		wantData := server.mustExecute(t, `{ __schema { `+manyObjects+` } }`)
		for range 3 { // these clients hold most of the memory for large answers
			server.sendWithoutReading(t, overHTTP, queryForCopiesOfEntry(copiesInLargeAnswer))
		}

		client := server.sendWithoutReading(t, overHTTP, `{ __schema { `+manyObjects+` } }`)
		wantAnswerMemory(t, server, answerMemory{InUse: true, WaitingAnswers: 1})
		time.Sleep(11 * time.Second) // the server disconnects the stalled clients
		wantContainsOnce(t, readAnswer(t, client), wantData)

		fiveTimesAsMany := server.sendAndRead(t, overHTTP, `{ __schema { `+repeatWithAliases(manyObjects, 5)+` } }`)
		wantContainsOnce(t, fiveTimesAsMany, `"limit":"answer"`)
	})
}

// If one field of a large answer fails, the client gets that error together with all other data.
func TestLargeAnswer_KeepsItsErrors(t *testing.T) {
	const copies = 10
	api := newAPI(t)
	api.mustExecute(t, mutationOfLargeEntry(firstPort, "port"))
	api.registerNode(t, "n1")

	got := api.execute(t, `{
		invalid: node(id: "n1") { changes(first: -1) { revision } }
		large: registrations { entries { `+repeatWithAliases("annotations", copies)+` } }
	}`, nil)

	wantErrorCode(t, got, model.Invalid)
	wantCopiesOfEntry(t, string(got.Data), copies)
}
