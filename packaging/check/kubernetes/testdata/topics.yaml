topics: {team.orders: {partitions: 2, replicas: 3}}
