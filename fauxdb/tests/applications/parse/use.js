// An app on Parse Server: a user signs up, adds places, and finds them by words and by location.
const assert = require('node:assert/strict');
const { ParseServer } = require('parse-server');

const serverURL = `http://127.0.0.1:${process.env.PORT}/parse`;
const places = () => new Parse.Query('Place');
const point = (latitude, longitude) => new Parse.GeoPoint(latitude, longitude);
const names = async (query, options) => (await query.find(options)).map((place) => place.get('name'));

async function main() {
  await ParseServer.startApp({
    appId: 'guide',
    masterKey: 'only for this test',
    databaseURI: process.env.DATABASE_URI,
    host: '127.0.0.1',
    port: Number(process.env.PORT),
    mountPath: '/parse',
    serverURL,
    allowClientClassCreation: true,
    logsFolder: null,
  });
  await new Parse.User({ username: 'ann', password: 'secret' }).signUp();
  await assert.rejects(new Parse.User({ username: 'ANN', password: 'other' }).signUp(), { code: 202 });
  const ann = await Parse.User.logIn('ann', 'secret');

  const shop = await new Parse.Object('Place').save({ name: 'Coffee shop', at: point(52.5, 13.4), likes: 1 });
  await new Parse.Object('Place').save({ name: 'Book shop', at: point(48.1, 11.6) });
  await new Parse.Object('Place').save({ name: 'Home', owner: ann, ACL: new Parse.ACL(ann) });
  assert.equal((await shop.increment('likes').save()).get('likes'), 2);
  assert.deepEqual(await names(places().equalTo('owner', ann)), []);
  assert.deepEqual(await names(places().equalTo('owner', ann), { sessionToken: ann.getSessionToken() }), ['Home']);

  const search = places().fullText('name', 'books shops').sortByTextScore().select('name');
  assert.deepEqual(await names(search), ['Book shop', 'Coffee shop']);
  assert.deepEqual(await names(places().near('at', point(48, 11))), ['Book shop', 'Coffee shop']);
  assert.deepEqual(await names(places().withinKilometers('at', point(52, 13), 100, true)), ['Coffee shop']);
  assert.equal(await places().withinKilometers('at', point(52, 13), 100, true).count(), 1);
  assert.deepEqual(await names(places().withinGeoBox('at', point(48, 11), point(49, 12))), ['Book shop']);
  const triangle = [point(47, 10), point(47, 13), point(50, 11.5)];
  assert.deepEqual(await names(places().withinPolygon('at', triangle)), ['Book shop']);

  const file = await new Parse.File('menu.txt', { base64: btoa('espresso') }).save({ useMasterKey: true });
  assert.equal(await (await fetch(file.url())).text(), 'espresso');
}

main().then(() => {
  console.log('all steps passed');
  process.exit(0);
});
