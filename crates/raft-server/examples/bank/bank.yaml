version: 1
name: bank
client:
  append: '{"Deposit": {"account": "lab", "amount": 1, "note": "$VALUE"}}'
  list: '{"Notes": "lab"}'
