package org.pgraft.database.rules;

import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.pgraft.node.proto.FailoverProtos.CutoverProto;
import org.pgraft.node.proto.FailoverProtos.FindingProto;
import org.pgraft.node.proto.FailoverProtos.NewDataProto;
import org.pgraft.node.proto.FailoverProtos.OptionProto;
import org.pgraft.node.proto.FailoverProtos.OriginProto;

/** The part of {@link StateCodec} for cutovers. Stateless. */
final class CutoverCodec {
    private CutoverCodec() {}

    static CutoverProto.Builder write(Cutover cutover) {
        final CutoverProto.Builder out = CutoverProto.newBuilder()
                .setId(cutover.id())
                .setKind(CutoverProto.Kind.valueOf(cutover.kind().name()))
                .setPhase(CutoverProto.Phase.valueOf(cutover.phase().name()))
                .setPrimary(cutover.roles().primary())
                .setSource(cutover.roles().source())
                .setKept(cutover.roles().kept())
                .addAllFirst(new TreeSet<>(cutover.roles().first()))
                .addAllPending(new TreeSet<>(cutover.pending()))
                .setPauseMillis(cutover.pauseMillis())
                .setData(write(cutover.data()));
        new TreeMap<>(cutover.options())
                .forEach((name, value) ->
                        out.addOptions(OptionProto.newBuilder().setName(name).setValue(value)));
        for (CutoverFinding finding : cutover.findings()) {
            out.addFindings(FindingProto.newBuilder()
                    .setNode(finding.node())
                    .setLevel(FindingProto.Level.valueOf(finding.level().name()))
                    .setMessage(finding.message())
                    .setHint(finding.hint())
                    .setSubject(finding.subject())
                    .setCode(FindingProto.Code.valueOf(finding.code().name())));
        }
        return out;
    }

    static Cutover read(CutoverProto in) {
        final Map<String, String> options = new TreeMap<>();
        in.getOptionsList().forEach(option -> options.put(option.getName(), option.getValue()));
        return new Cutover(
                in.getId(),
                Cutover.Kind.valueOf(in.getKind().name()),
                options,
                Cutover.Phase.valueOf(in.getPhase().name()),
                new Cutover.Roles(in.getPrimary(), in.getSource(), in.getKept(), Set.copyOf(in.getFirstList())),
                Set.copyOf(in.getPendingList()),
                in.getFindingsList().stream().map(CutoverCodec::read).toList(),
                in.getPauseMillis(),
                read(in.getData()));
    }

    private static CutoverFinding read(FindingProto in) {
        return new CutoverFinding(
                in.getNode(),
                CutoverFinding.Level.valueOf(in.getLevel().name()),
                in.getMessage(),
                in.getHint(),
                CutoverFinding.Code.valueOf(in.getCode().name()),
                in.getSubject());
    }

    static OriginProto.Builder write(Origin origin) {
        return OriginProto.newBuilder()
                .setCutover(origin.cutover())
                .setKind(CutoverProto.Kind.valueOf(origin.kind().name()))
                .setEpoch(origin.epoch())
                .setData(write(origin.data()))
                .setPrograms(origin.programs())
                .setSource(origin.source())
                .setKept(origin.kept())
                .addAllFormerIds(new TreeSet<>(origin.formerIds()));
    }

    static Origin read(OriginProto in) {
        return new Origin(
                in.getCutover(),
                Cutover.Kind.valueOf(in.getKind().name()),
                in.getEpoch(),
                read(in.getData()),
                in.getPrograms(),
                in.getSource(),
                in.getKept(),
                Set.copyOf(in.getFormerIdsList()));
    }

    private static NewDataProto.Builder write(NewData data) {
        return NewDataProto.newBuilder()
                .setSystemId(data.systemId())
                .setTimeline(data.timeline())
                .setRelease(data.release())
                .setFrom(StateCodec.write(data.from()))
                .setChecksum(data.checksum());
    }

    private static NewData read(NewDataProto in) {
        return new NewData(
                in.getSystemId(), in.getTimeline(), in.getRelease(), StateCodec.read(in.getFrom()), in.getChecksum());
    }
}
