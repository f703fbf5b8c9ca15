from ed import *
sub('client/operations.graphql','  backups { id at size volumeId }\n  kept','  backups { id at size volumeId line foreign former }\n  kept')
sub('schema.graphqls','''  took: Duration!
  "Why it has failed."''','''  took: Duration!
  "Why it has failed, or why only the files were checked."''')
