// A project on Payload, through its local API: an editor logs in, edits places, and finds them by location.
const assert = require('node:assert/strict');

async function main() {
  const { buildConfig, getPayload } = await import('payload');
  const { mongooseAdapter } = await import('@payloadcms/db-mongodb');
  const collection = 'places';
  const fields = [
    { name: 'name', type: 'text', unique: true },
    { name: 'at', type: 'point' },
    { name: 'owner', type: 'relationship', relationTo: 'users' },
  ];
  const payload = await getPayload({
    config: buildConfig({
      secret: 'only for this test',
      telemetry: false,
      typescript: { autoGenerate: false },
      db: mongooseAdapter({ url: process.env.DATABASE_URI, ensureIndexes: true }),
      collections: [
        { slug: 'users', auth: true, fields: [{ name: 'places', type: 'join', collection, on: 'owner' }] },
        { slug: collection, versions: true, fields },
      ],
    }),
  });
  const names = async (where) => (await payload.find({ collection, where })).docs.map((place) => place.name);

  const account = { collection: 'users', data: { email: 'ann@example.com', password: 'secret' } };
  const ann = await payload.create(structuredClone(account));
  assert.ok((await payload.login(account)).token);

  const cafe = await payload.create({ collection, data: { name: 'Cafe', at: [13.4, 52.5], owner: ann.id } });
  await payload.create({ collection, data: { name: 'Library', at: [11.6, 48.1] } });
  await assert.rejects(payload.create({ collection, data: { name: 'Cafe' } }), { name: 'ValidationError' });
  await payload.update({ collection, id: cafe.id, data: { name: 'Bar' } });
  assert.equal((await payload.findVersions({ collection, where: { parent: { equals: cafe.id } } })).totalDocs, 2);
  assert.equal((await payload.findByID({ collection: 'users', id: ann.id })).places.docs[0].name, 'Bar');

  assert.deepEqual(await names({ at: { near: '13,52,1000000' } }), ['Bar', 'Library']);
  assert.deepEqual(await names({ at: { near: '13,52,1000000,100000' } }), ['Library']);
  const south = { type: 'Polygon', coordinates: [[[10, 47], [13, 47], [11.5, 50], [10, 47]]] };
  assert.deepEqual(await names({ at: { within: south } }), ['Library']);
  assert.deepEqual(await names({ at: { intersects: south } }), ['Library']);

  const transactionID = await payload.db.beginTransaction();
  await payload.delete({ collection, id: cafe.id, req: { transactionID } });
  await payload.db.rollbackTransaction(transactionID);
  assert.deepEqual(await names({ name: { like: 'bar' } }), ['Bar']);
}

main().then(() => {
  console.log('all steps passed');
  process.exit(0);
});
